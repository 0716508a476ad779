# The tree's own rules: layers, circles, sizes, doors, globals, purposes, the tour's names.
tree_env = environment()
tree_env.set('PYTHONDONTWRITEBYTECODE', '1')
test('tree/rules', python, args: [files('check_tree.py'), meson.project_source_root()],
  suite: ['tree', 'quick'], env: tree_env, timeout: 120)
test('tree/config', python, args: [files('check_config.py'), meson.project_source_root()],
  suite: 'tree', env: tree_env)
test('tree/events', python, args: [files('check_events.py'), meson.project_source_root()],
  suite: 'tree', env: tree_env)
test('tree/checker', python, args: [files('test_check_tree.py')], suite: 'tree', env: tree_env)
test('tree/docs', python, args: [files('check_docs.py'), meson.project_source_root()],
  suite: 'tree', env: tree_env)
test('tree/reference', python, args: [reference, '--check', print_options],
  suite: ['tree', 'quick'], env: tree_env)
test('tree/reference_writer', python, args: [files('test_reference.py')], suite: 'tree',
  env: tree_env)
test('tree/docs_checker', python, args: [files('test_check_docs.py')], suite: 'tree', env: tree_env,
  timeout: 120)
test('tree/summary', python, args: [files('test_summary.py')], suite: 'tree', env: tree_env)
test('tree/testlib', python, args: [files('test_testlib.py')], suite: ['tree', 'waits'], env: tree_env,
  timeout: 300)
test('tree/changes', python, args: [files('test_changes.py')], suite: 'tree', env: tree_env,
  timeout: 120)
test('tree/lint', python, args: [files('test_lint.py')], suite: 'tree', env: tree_env, timeout: 120)
test('tree/chaos_beside', python, args: [files('test_chaos_beside.py')], suite: 'tree', env: tree_env)
test('tree/chaos_checker', python, args: [files('test_chaos_checker.py')], suite: 'tree', env: tree_env)
test('tree/chaos_linearizability', python, args: [files('test_chaos_linearizability.py')],
  suite: 'tree', env: tree_env)
test('tree/figures', python, args: [files('test_figures.py')], suite: 'tree', env: tree_env)
test('tree/old_files', python, args: [files('../../tools/lint'), 'list'], suite: 'tree', env: tree_env)

lint = [files('../../tools/lint'), '--build', meson.project_build_root()]
# The marks, and the arguments.
foreach name, run : {
  'changed': [['short', 'quick'], '--since=HEAD~1'],
  'clang-format': [['long', 'linters'], 'clang-format'],
  'flake8': [['long', 'linters'], 'flake8'],
  'shellcheck': ['linters', 'shellcheck'],
  'actionlint': [['long', 'linters'], 'actionlint'],
  'mypy': [['long', 'linters'], 'mypy'],
  # The analyzer also runs these checks, on all that has changed since a full run has passed them.
  'clang-tidy': ['long', 'clang-tidy'],
  'analyzer': [['long', 'linters'], 'analyzer'],
  'analyzer-everywhere': ['soak', ['--everywhere', 'analyzer']],
}
  test('lint/' + name, python, args: [lint, run[1]], suite: ['lint', run[0]], env: tree_env,
    timeout: 1200)
endforeach
