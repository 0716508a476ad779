# musl-gcc finds the unwinder of the other C library, which may not link with musl.
has_unwinder = cc.links('''
  #include <unwind.h>
  static _Unwind_Reason_Code end(struct _Unwind_Context *at, void *with)
  { return _URC_END_OF_STACK; }
  int main(void) { return _Unwind_Backtrace(end, 0) == _URC_NO_REASON; }''', name: 'unwinder')
tls_library = static_programs ? 'tls_library_static.c' : 'tls_library.c'
os_lib = static_library('eir_os',
  files('alarm.c', 'append.c', 'channel.c', 'clock.c', 'connect.c', 'yield.c', 'crash.c',
    'cgroup.c', 'cpu_limit.c', 'directory.c', 'disk.c', 'dry_disk.c', 'environment.c', 'host.c',
    'http.c', 'http_head.c', 'loop.c', 'loop_epoll.c', 'loop_places.c', 'loop_read.c', 'memory_limit.c',
    'orphans.c', 'owner.c', 'pages.c', 'pipe_file.c', 'program.c',
    uring_dep.found() ? 'loop_uring.c' : 'loop_uring_absent.c', 'probe.c', 'process.c', 'resolve.c',
    'socket.c', 'symbols.c', 'terminal.c', 'title.c', 'worker.c', 'daemon.c'),
  openssl_dep.found() ? files('tls.c', 'tls_issue.c', tls_library, 'tls_setup.c') :
    files('tls_absent.c'),
  static_programs ? files('nss_static.c') : [],
  c_args: '-DEIR_HAS_UNWINDER=@0@'.format(has_unwinder.to_int()),
  include_directories: src_inc, dependencies: [base_dep, uring_dep, openssl_dep, dl_dep])
os_dep = declare_dependency(link_with: os_lib, include_directories: src_inc, dependencies: [base_dep],
  link_args: static_programs ? '-Wl,--undefined=nss_use_built_in_services' : [])
