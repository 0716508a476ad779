# Helpers that several kinds of test share.

# What tests in Python that start processes need: see eirtest.py.
process_programs = [eir_server, eir_cli, eir_benchmark, eir_check]
process_env = environment()
process_env.set('PYTHONPATH', meson.current_source_dir())
process_env.set('PYTHONDONTWRITEBYTECODE', '1')
process_env.set('EIR_SERVER', eir_server.full_path())
process_env.set('EIR_CLI', eir_cli.full_path())
process_env.set('EIR_BENCHMARK', eir_benchmark.full_path())
process_env.set('EIR_CHECK', eir_check.full_path())
if get_option('peer') != ''
  process_env.set('EIR_PEER', get_option('peer'))
endif
if get_option('redis') != ''
  process_env.set('EIR_REDIS', get_option('redis'))
endif

# What unit tests and the simulator share.
test_lib = static_library('eir_test_lib',
  files('memory_disk.c'),
  include_directories: [src_inc, tests_inc], dependencies: [base_dep])
test_lib_dep = declare_dependency(link_with: test_lib,
  include_directories: [src_inc, tests_inc], dependencies: [base_dep])

# An interpreter with limits, for what scripts find in it.
interpreter_lib = static_library('eir_interpreter',
  files('c/interpreter.c'),
  include_directories: [src_inc, tests_inc], dependencies: [script_dep, base_dep])
interpreter_dep = declare_dependency(link_with: interpreter_lib,
  include_directories: [src_inc, tests_inc], dependencies: [script_dep, base_dep],
  compile_args: lua_c_args)

# slow_disk.py builds its own, without sanitizers; this one is for warnings and the linter.
static_library('eir_slow_disk', files('hosts/slow_disk.c'))
static_library('eir_wrong_clock', files('hosts/wrong_clock.c')) # likewise
static_library('eir_other_stemmer', files('hosts/other_stemmer.c')) # likewise
