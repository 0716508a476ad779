# One harness a parser: fuzz_<name>.c defines LLVMFuzzerTestOneInput, corpus/<name>/ holds inputs
# worth keeping, and one line here names it and what it links. `tools/test fuzz` replays
# the corpus and runs a fixed number of seeded mutations; for a longer hunt see driver.c.
# Keep entries sorted, each on a line of its own; a third word gives a slow one fewer runs.
fuzz_harnesses = [
  ['acl', commands_dep],
  ['aof', [persist_dep, test_lib_dep]],
  ['aof_manifest', persist_dep],
  ['aof_redo', [persist_dep, test_lib_dep]],
  ['backup_manifest', backup_format_dep],
  ['backup_read', backup_read_dep, '5000'],
  ['backup_stream', [backup_read_dep, test_lib_dep], '5000'],
  ['bus', node_dep],
  ['cjson', interpreter_dep],
  ['cluster_nodes', cluster_plan_dep],
  ['config', config_dep],
  ['consensus', cluster_dep],
  ['eir', cluster_dep],
  ['engine', commands_dep],
  ['events', node_dep, '5000'],
  ['functions', [commands_dep, script_dep]],
  ['graph_cache', [admin_dep, test_lib_dep], '1000'],
  ['group', cluster_dep],
  ['health_report', cluster_dep],
  ['proxy_report', cluster_dep],
  ['http', os_dep],
  ['index_report', node_dep, '5000'],
  ['local_input', local_input_dep],
  ['member_keys', node_dep, '5000'],
  ['msgpack', interpreter_dep],
  ['nodes_conf', cluster_dep, '5000'],
  ['packed', base_dep],
  ['pattern', interpreter_dep],
  ['planner', cluster_dep, '5000'],
  ['proof', cluster_dep],
  ['proxy', [admin_dep, test_lib_dep], '2000'],
  ['read', resp_dep],
  ['relay', [admin_dep, test_lib_dep], '5000'],
  ['replica', repl_dep],
  ['request', resp_dep],
  ['script_values', [commands_dep, script_dep]],
  ['search_aggregate', search_dep, '5000'],
  ['search_definition', search_dep],
  ['search_parts', search_dep, '5000'],
  ['search_modules', [persist_dep, search_dep], '10000'],
  ['search_query', search_dep, '10000'],
  ['search_words', search_dep, '1000'],
  ['sentinel', node_dep, '5000'],
  ['snapshot', [persist_dep, search_dep]],
  ['source', node_dep],
  ['standby', node_dep],
  ['stats', cluster_dep],
  ['struct', interpreter_dep],
  ['tool_input', tool_input_dep],
  ['vector_file', [benchmark_dep, test_lib_dep], '5000'],
]
if check_dep.found() # it borrows the world of the unit tests
  fuzz_harnesses += [['bloom', [commands_dep, check_dep], '3000']]
  fuzz_harnesses += [['import', [commands_dep, check_dep], '3000']]
  fuzz_harnesses += [['json', [commands_dep, check_dep], '3000']]
  fuzz_harnesses += [['redis_writes', [commands_dep, check_dep], '3000']]
  fuzz_harnesses += [['voter_answer', [toy_net_dep, check_dep], '500']]
endif

fuzz_driver = static_library('fuzz_driver', 'driver.c',
  include_directories: src_inc, dependencies: [base_dep])

fuzzers = [] # name, program, runs
foreach harness : fuzz_harnesses
  fuzzers += [[harness[0],
    executable('fuzz_' + harness[0], 'fuzz_' + harness[0] + '.c',
      include_directories: [src_inc, tests_inc], link_whole: fuzz_driver,
      dependencies: [harness[1], base_dep], link_args: test_link_args),
    harness.get(2, '20000').to_int()]]
endforeach

# Each run is two handshakes, so there are fewer; the key is made here, that none stands in the tree.
openssl = find_program('openssl', required: false)
if openssl.found() and openssl_dep.found()
  identity = custom_target(output: ['fuzz.crt', 'fuzz.key'],
    command: [openssl, 'req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', '/CN=fuzz',
      '-out', '@OUTPUT0@', '-keyout', '@OUTPUT1@'])
  fuzzers += [['tls',
    executable('fuzz_tls', 'fuzz_tls.c', identity, link_whole: fuzz_driver, dependencies: os_dep,
      c_args: ['-DCERTIFICATE="@0@"'.format(identity[0].full_path()),
        '-DKEY="@0@"'.format(identity[1].full_path())],
      link_args: test_link_args),
    2000]]
endif

# Sanitizers find most of what a fuzzer causes, so under them a short run is longer.
foreach fuzzer : fuzzers
  foreach length, runs : {'short': fuzzer[2] / (sanitized ? 4 : 10), 'long': fuzzer[2]}
    test('fuzz/@0@-@1@'.format(fuzzer[0], length), fuzzer[1],
      args: [meson.current_source_dir() / 'corpus' / fuzzer[0], '--runs', runs.to_string(), '--seed', '1'],
      suite: ['fuzz', length], timeout: 300)
  endforeach
endforeach
