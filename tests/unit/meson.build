# One program for each directory, and one test for each test_<name>.c in it: see tests/lib/unit.h.
# Each directory is listed with what its tests may link.
toy_net = static_library('toy_net', 'cluster/toy_net.c',
  include_directories: [src_inc, tests_inc], dependencies: hooks_deps['cluster'])
toy_net_dep = declare_dependency(link_with: toy_net, dependencies: hooks_deps['cluster'])
unit_directories = {
  'admin': [admin_dep],
  'base': [index_format_dep, base_dep],
  'cluster': [toy_net_dep],
  'commands': [commands_dep, script_dep],
  'config': [config_dep],
  'engine': [engine_dep],
  'keyspace': [keyspace_dep],
  # A whole node has the commands of admin/.
  'node': [hooks_deps['keyspace'], hooks_deps['node'], hooks_deps['search'], admin_dep],
  'os': [os_dep],
  'persist': [persist_dep],
  'repl': [repl_dep],
  'resp': [resp_dep],
  'script': [interpreter_dep],
  'search': [search_dep],
  'server': [server_dep],
  'tools': [backup_read_dep, benchmark_dep, cli_options_dep, cluster_plan_dep, local_input_dep,
    tool_input_dep],
  'types': [types_dep],
}

# Each case runs in a process of its own. To fork a sanitizer's memory takes longer than most cases, so
# there they share one, except in a file with a case that ends by a signal. TEST_SIGNAL sees to that.
forking_main = ['base/memory']
many_clusters = ['cluster/election/transfer', 'cluster/group/switch', 'cluster/liveness/lease',
  'cluster/placement/agreement']

# These have cases for the allocator that sanitizers replace.
of_slabs = ['base/slabs', 'base/slabs_purge', 'keyspace/keyspace', 'persist/defragmented',
  'types/hash', 'types/set']

unit_main = static_library('unit_main', '../lib/unit.c',
  include_directories: tests_inc, dependencies: [base_dep, check_dep], c_args: test_c_args)

# The cases themselves are not optimized: that would take far longer than running them.
foreach directory, links : unit_directories
  sources = run_command(list_names, directory, 'test_*.c', check: true).stdout().split()
  program = executable('unit_' + directory, sources,
    include_directories: [src_inc, tests_inc], dependencies: [links, test_lib_dep, check_dep],
    link_with: unit_main, link_args: test_link_args, override_options: ['optimization=0'],
    c_args: ['-include', 'lib/unit.h', '-DTESTS_DATA="@0@"'.format(tests_data)] + test_c_args)
  foreach file : sources
    name = file.replace('/test_', '/').substring(0, -2)
    shares = sanitized and name not in forking_main
    test('unit/' + name, program, args: files(file),
      suite: ['unit', directory == 'os' ? 'waits' : [], name in many_clusters ? long_if_sanitized : [],
        name in of_slabs ? 'unsanitized' : []],
      env: ['CK_DEFAULT_TIMEOUT=60', 'CK_FORK=' + (shares ? 'no' : 'yes')], timeout: 120)
  endforeach
  if directory == 'node'
    test('unit/node/search/model/seeds', program,
      args: [files('node/search/test_model.c'), '300', '100'], suite: ['unit', 'long'],
      env: ['CK_DEFAULT_TIMEOUT=600'], timeout: 600)
  endif
endforeach

# For tools/builds, which tries the distances on another processor without compiling all of search.
executable('unit_distance', 'search/test_distance.c',
  objects: search_lib.extract_objects('vector/code_products.c', 'vector/distance.c', 'vector/distance_avx2.c', 'vector/distance_avx512.c', 'vector/distance_neon.c'),
  include_directories: [src_inc, tests_inc], dependencies: [base_dep, check_dep], link_with: unit_main,
  c_args: ['-include', 'lib/unit.h'] + test_c_args, build_by_default: false)
