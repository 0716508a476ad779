# The source files that use a test hook (src/base/test_hooks.h), compiled again with the hooks. A test
# links all of these objects, so the linker never takes their namesakes from the product's archives.
# A file's first hook is seen after `meson setup --reconfigure`, which tools/test does.
list_hooked = ['sh', '-c', '''cd "$MESON_SOURCE_ROOT/$MESON_SUBDIR" &&
  grep -rlE --include='*.c' 'TEST_HOOK|COVERAGE_MARK|IS_CLASSIC|IS_PLANTED|HAS_PLANT|STANDBY_PLANTS' "../../src/$1" | LC_ALL=C sort''', 'sh']

marks = static_library('marks', 'marks.c', c_args: ['-DEIR_TEST_HOOKS'] + test_c_args,
  include_directories: tests_inc, dependencies: base_dep)

hooks_deps = {}
foreach directory, product : {'cluster': cluster_dep, 'keyspace': keyspace_dep, 'node': node_dep,
    'repl': repl_dep, 'search': search_dep}
  hooked = static_library('hooked_' + directory,
    run_command(list_hooked, directory, check: true).stdout().split(),
    c_args: ['-DEIR_TEST_HOOKS'] + test_c_args, dependencies: product)
  hooks_deps += {directory: declare_dependency(link_whole: hooked, link_with: marks,
    dependencies: product, compile_args: '-DEIR_TEST_HOOKS')}
endforeach
