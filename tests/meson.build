tests_inc = include_directories('.')
tests_data = meson.current_source_dir() / 'data'
python = find_program('/usr/bin/python3')

# tools/test runs these tests. The first suite of a test is its kind, and the others are marks:
#   long, soak   it runs only with --all or --soak; only with --soak
#   short        it is the beginning of a long run, which takes its place under --all
#   quick        --quick runs it although it is slow
#   waits        it runs in real time, like integration and interop tests
#   plants       it searches for a planted bug
#   linters      it runs a linter on all that the gate demands
#   unsanitized  sanitizers leave out all or part of it, so the gate also runs it without them
#   fresh        it tries seeds that no run has tried; the full run asks for these by their mark
add_test_setup('usual', is_default: true, exclude_suites: ['long', 'soak'])
# Sanitizers make simulated clusters five times slower. Random histories cover the same code there.
long_if_sanitized = sanitized ? ['long'] : ['unsanitized']

# Programs of tests link what the compiler made of each file: doing the optimization of a whole program
# (b_lto) again for each of them took a third of a build. Programs that ship have it, and they are what
# integration, interop and differential tests run.
test_c_args = whole_program ? ['-fno-lto'] : []
# There are over two hundred of them, and gold links one in less than half the time.
test_link_args = test_c_args + cc.get_supported_link_arguments('-fuse-ld=gold')

# Takes a directory, relative to the meson.build that asks, and a pattern; prints the files in it and
# below it that fit. A new file is seen after `meson setup --reconfigure`, which tools/test does.
list_names = ['sh', '-c', 'cd "$MESON_SOURCE_ROOT/$MESON_SUBDIR" && find "$1" -name "$2" | sed "s|^[.]/||" | LC_ALL=C sort', 'sh']

subdir('lib')
subdir('hooks')
if check_dep.found()
  subdir('unit')
  subdir('sim')
  subdir('sim/deep')
  subdir('sim/consensus')
  # Each run searches other seeds. A failure prints the options that repeat it.
  foreach name, search : {
    'sim/fresh-seeds': [[], sim_program, '--histories', '5000'],
    'consensus/fresh-seeds': [[], consensus_program, '--histories', '20000'],
    'deep fresh seeds': [[], deep_program, '--minutes', '10'],
    'sim/some-fresh-seeds': ['fresh', sim_program, '--histories', '2000'],
    'consensus/some-fresh-seeds': ['fresh', consensus_program, '--histories', '5000'],
    'deep some fresh seeds': ['fresh', deep_program, '--minutes', '2'],
  }
    test(name, find_program('sh'),
      args: ['-c', 'exec "$@" --seed "$(date +%s)000"', 'sh', search[1], search[2], search[3]],
      suite: ['sim', 'soak', search[0]], timeout: 3600)
  endforeach

  # Histories that are known to fail: the simulator, the seed, its options, and the violation.
  # None is known.
  foreach known : []
    test('sim/known-failure-' + known[1], python, suite: 'sim', timeout: 600,
      args: [files('sim/known_failure.py'), known[3], known[0], '--seed', known[1], known[2]])
  endforeach
endif
subdir('bench')
subdir('fuzz')
subdir('integration')
subdir('interop')
subdir('differential')
if not sanitized # these read the same files whatever is built
  subdir('tree')
  test('builds/others', find_program('../tools/builds'), suite: ['builds', 'soak', 'waits'],
    args: ['--tools', meson.project_build_root(), 'aarch64_server', 'clang', 'image', 'sanitizers'],
    depends: process_programs, timeout: 14400)
  test('builds/release', find_program('packaging/release.sh'), suite: ['builds', 'soak', 'waits'],
    timeout: 7200)
  foreach suite : ['bookworm', 'trixie']
    test('builds/readme-' + suite, find_program('packaging/readme.sh'), args: [suite, '.'],
      suite: ['builds', 'soak', 'waits'], timeout: 7200)
  endforeach
endif
