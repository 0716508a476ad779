project('eir', 'c',
  version: '0.7.0',
  license: 'BSD-3-Clause',
  meson_version: '>=1.0.0',
  default_options: ['warning_level=2', 'buildtype=debugoptimized', 'b_ndebug=false'])

cc = meson.get_compiler('c')
assert(cc.version().version_compare({'gcc': '>=16', 'clang': '>=22'}.get(cc.get_id(), '<0')),
  'Eir needs GCC 16 or Clang 22, and this compiler is @0@ @1@. Choose another with CC; Debian has clang-22.'
    .format(cc.get_id(), cc.version()))
# The option c_std knows this name only since Meson 1.4, and Debian 12 has 1.0.
add_project_arguments('-std=gnu23', language: 'c')
add_project_arguments(cc.get_supported_arguments([
  '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wno-unused-parameter',
  '-Wno-missing-field-initializers', '-fno-common', '-fno-strict-aliasing', '-D_GNU_SOURCE']),
  language: 'c')
add_project_arguments('-DEIR_VERSION="@0@"'.format(meson.project_version()), language: 'c')

sanitized = get_option('b_sanitize') != 'none'
if sanitized
  # Every object is a block of its own then, so that each of its bytes is watched.
  add_project_arguments('-DEIR_SANITIZED=1', '-fno-omit-frame-pointer', language: 'c')
endif

# A request passes through many small files: optimizing across them saves a tenth of a short script.
# b_lto cannot depend on the build type, so a release build with gcc gets the same flags here.
whole_program = get_option('b_lto')
if (not whole_program and not sanitized and cc.get_id() == 'gcc' and not meson.is_cross_build() and
    get_option('optimization') == '3' and not get_option('debug'))
  whole_program = true
  add_project_arguments('-flto=auto', language: 'c')
  add_project_link_arguments('-flto=auto', language: 'c')
endif
if whole_program and cc.get_id() == 'clang'
  # With Clang's plugin, GNU ld keeps every object open, and Eir has more than the usual limit of 1024.
  add_project_link_arguments('-fuse-ld=lld', language: 'c')
endif
if whole_program and get_option('tests')
  # Objects that can be linked without it too: see tests/meson.build.
  add_project_arguments(cc.get_supported_arguments('-ffat-lto-objects'), language: 'c')
endif

system_malloc = sanitized or get_option('malloc') == 'system'
if system_malloc
  add_project_arguments('-DEIR_SYSTEM_MALLOC=1', language: 'c')
endif

# For programs that need no library of the host, not even the C library: see tools/programs.
static_programs = get_option('c_link_args').contains('-static-pie')

subdir('deps')
subdir('src')
subdir('packaging/manual')
subdir('packaging/completion')
if get_option('tests')
  subdir('tests')
endif
