"""What servers run on: networks, containers, disks and system call filters."""
