# One place where every library from outside is found; README.md says why each is there.
jemalloc_dep = system_malloc ? dependency('', required: false) : dependency('jemalloc')
lzf_dep = dependency('liblzf', required: false)
if not lzf_dep.found()
  lzf_dep = cc.find_library('lzf', has_headers: 'lzf.h') # only Debian's has a file for pkg-config
endif
lua_dep = dependency('lua5.1', 'lua-5.1')
lua_bitop_dep = dependency('lua5.1-bitop', required: false)
lua_bitop_is_module = not lua_bitop_dep.found()
# Alpine has Lua's libraries in lib/lua5.1, and its modules in lib/lua/5.1.
lua_libdir = lua_dep.get_variable('libdir', default_value: '')
fs = import('fs')
if fs.name(lua_libdir) == 'lua5.1'
  lua_libdir = fs.parent(lua_libdir)
endif
if lua_bitop_is_module
  # Only Debian packs it as a library. Elsewhere it is a module for Lua, which links just as well.
  lua_bitop_module = lua_libdir / 'lua/5.1/bit.so'
  assert(fs.exists(lua_bitop_module), 'Lua BitOp is missing (Debian: lua-bitop-dev)')
  lua_bitop_dep = declare_dependency(link_args: lua_bitop_module)
endif

# Only a Lua that is linked statically lets src/script/string_table.c replace its string hash.
static_lua = get_option('static-lua').disable_auto_if(not get_option('static-libraries'))
lua_version = lua_dep.version()
math_dep = cc.find_library('m')
if static_lua.allowed() and lua_bitop_is_module and fs.exists(lua_libdir / 'lua5.1/liblua.a')
  # The module has no Lua of its own: it calls the functions of the program.
  lua_dep = [lua_dep.partial_dependency(compile_args: true, includes: true), math_dep,
    cc.find_library('lua', static: true, dirs: lua_libdir / 'lua5.1')]
elif static_lua.allowed() and lua_libdir != ''
  lua_archive = cc.find_library('lua5.1', static: true, required: false)
  bitop_archive = cc.find_library('lua5.1-bitop', static: true, required: false)
  if lua_archive.found() and bitop_archive.found() # both, or there would be two copies of Lua
    lua_dep = [lua_dep.partial_dependency(compile_args: true, includes: true), lua_archive]
    lua_bitop_dep = bitop_archive
  endif
endif
# A shared Lua hides this function.
if (static_lua.allowed() and lua_version == '5.1.5'
    and cc.has_function('luaS_newlstr', dependencies: [lua_dep, math_dep]))
  lua_dep = declare_dependency(dependencies: lua_dep,
    link_args: '-Wl,--wrap=luaS_newlstr,--wrap=luaS_resize')
  lua_c_args = ['-DEIR_STATIC_LUA']
else
  lua_c_args = []
  assert(not static_lua.enabled(), 'static-lua needs the archives of Lua 5.1.5 and Lua BitOp')
  warning('Lua keeps its own string hash: scripts are slow with many similar long strings')
endif

# It is called millions of times a second, and its shared library brings all of C++'s along. Its
# archive is taken where the system has it; README.md says what that saves.
if get_option('static-libraries') and not meson.is_cross_build()
  jemalloc_archive = cc.find_library('jemalloc_pic', static: true, required: false)
  if jemalloc_archive.found() and not system_malloc
    jemalloc_dep = [jemalloc_dep.partial_dependency(compile_args: true, includes: true),
      jemalloc_archive]
  endif
endif

lz4_dep = dependency('liblz4', version: '>=1.9')
zstd_dep = dependency('libzstd', version: '>=1.4')
# libstemmer has no file for pkg-config.
stemmer_dep = cc.find_library('stemmer', has_headers: 'libstemmer.h')
# The name of its shared library differs between Debian 12 and 13, and programs should run on both.
utf8proc_dep = dependency('libutf8proc',
  static: get_option('static-utf8proc').disable_auto_if(not get_option('static-libraries')).allowed())
threads_dep = dependency('threads')
edit_dep = dependency('libedit', required: get_option('cli'))
archive_dep = dependency('libarchive', version: '>=3.4', required: get_option('cli'), disabler: true)
zlib_dep = dependency('zlib', required: get_option('cli'), disabler: true)
uring_dep = dependency('liburing', version: '>=2.3', required: get_option('io-uring'))
openssl_dep = dependency('openssl', version: '>=3.0', required: get_option('tls'))
dl_dep = dependency('dl')
check_dep = dependency('check', required: false)
