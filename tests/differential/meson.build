# The same streams to Eir and to Valkey; skipped, visibly, without a peer.
foreach protocol : ['2', '3']
  foreach length, commands : {'short': '2000', 'long': '5000', 'soak': '20000'}
    test('differential/stream@0@-@1@'.format(protocol, length), python,
      args: [files('differential.py'), '--seed', '1', '--commands', commands, '--protocol', protocol],
      suite: ['interop', length], env: process_env, depends: process_programs, timeout: 600)
  endforeach
  test('differential/scripts' + protocol, python,
    args: [files('scripts.py'), '--seed', protocol, '--scripts', '2000', '--protocol', protocol],
    suite: 'interop', env: process_env, depends: process_programs, timeout: 600)
endforeach
foreach way, protocol : {'primary': '2', 'relay': '3'}
  test('differential/member ' + way, python,
    args: [files('differential.py'), '--seed', '2', '--commands', '10000', '--protocol', protocol,
      '--member', way],
    suite: 'interop', env: process_env, depends: process_programs, timeout: 600)
endforeach
foreach kind, protocol : {'pinned': '3', 'ordinary': '2', 'split': '3'}
  test('differential/proxy ' + kind, python,
    args: [files('proxy.py'), '--kind', kind, '--commands', '2000', '--protocol', protocol],
    suite: 'interop', env: process_env, depends: process_programs, timeout: 600)
endforeach
test('differential/acl', python, args: [files('acl.py')],
  suite: 'interop', env: process_env, depends: process_programs, timeout: 600)
