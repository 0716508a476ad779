# The tree's own rules: layers, circles, sizes, doors, globals, purposes, the tour's names.
tree_env = environment()
tree_env.set('PYTHONDONTWRITEBYTECODE', '1')
test('tree/rules', python, args: [files('check_tree.py'), meson.project_source_root()],
  suite: 'tree', env: tree_env)
test('tree/config', python, args: [files('check_config.py'), meson.project_source_root()],
  suite: 'tree', env: tree_env)
test('tree/events', python, args: [files('check_events.py'), meson.project_source_root()],
  suite: 'tree', env: tree_env)
test('tree/checker', python, args: [files('test_check_tree.py')], suite: 'tree', env: tree_env)
test('tree/docs', python, args: [files('check_docs.py'), meson.project_source_root()],
  suite: 'tree', env: tree_env)
test('tree/docs_checker', python, args: [files('test_check_docs.py')], suite: 'tree', env: tree_env)
test('tree/summary', python, args: [files('test_summary.py')], suite: 'tree', env: tree_env)
test('tree/lint', python, args: [files('test_lint.py')], suite: 'tree', env: tree_env)
test('tree/chaos_checker', python, args: [files('test_chaos_checker.py')], suite: 'tree', env: tree_env)
test('tree/chaos_linearizability', python, args: [files('test_chaos_linearizability.py')],
  suite: 'tree', env: tree_env)
test('tree/old_files', python, args: [files('../../tools/lint'), 'list'], suite: 'tree', env: tree_env)

# Linters read the same files whatever is built; a build under sanitizers, which CI has beside the
# plain one, leaves them out.
if not sanitized
  foreach name : ['clang-tidy', 'clang-format', 'flake8', 'shellcheck', 'mypy']
    test('lint/' + name, python, suite: 'lint', env: tree_env, timeout: 1200, priority: 10,
      args: [files('../../tools/lint'), '--build', meson.project_build_root(), name])
  endforeach
endif
