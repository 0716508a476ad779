# Turns service.in into the template eir@: any number of nodes, each with its own file and directory.
s/@NAME@/eir/g
s/^Description=.*/&, node %i/
s/^After=.*/&\nBefore=eir-backup.service/
s#/etc/eir/eir\.conf#/etc/eir/%i.conf#
s/^ExecStart=\(.*\)/ExecStartPre=\1 --check-config\n&/
s#^RuntimeDirectory=.*#&-%i\nStateDirectory=eir/%i\nStateDirectoryMode=0750\nWorkingDirectory=/var/lib/eir/%i#
