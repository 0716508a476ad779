tests_inc = include_directories('.')
tests_data = meson.current_source_dir() / 'data'
python = find_program('/usr/bin/python3')

# `meson test --suite huge` runs what takes minutes and many gigabytes. Under sanitizers, simulators are
# four times slower: there the long runs and the searches for planted bugs run only if named likewise.
add_test_setup('usual', is_default: true,
  exclude_suites: ['huge'] + (sanitized ? ['long', 'plants'] : []))

# Programs of tests link what the compiler made of each file: doing the optimization of a whole program
# (b_lto) again for each of them took a third of a build. Programs that ship have it, and they are what
# integration, interop and differential tests run.
test_link_args = whole_program ? ['-fno-lto'] : []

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
endif
subdir('bench')
subdir('fuzz')
subdir('integration')
subdir('interop')
subdir('differential')
subdir('tree')
