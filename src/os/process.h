/* The process and its machine: forking, limits. */
#ifndef EIR_OS_PROCESS_H
#define EIR_OS_PROCESS_H

#include "base/err.h"
#include "base/units.h"

long process_id(void);
/* Absolute path of the running program; `path` holds `capacity` bytes. */
void process_executable(char *path, size_t capacity);
NODISCARD enum err process_change_directory(const char *path);
NODISCARD enum err process_working_directory(char *path, size_t capacity);
/* Raises the limit of open files to at least `wanted` where allowed; returns what it is now. */
size_t process_raise_file_limit(size_t wanted);
size_t process_file_limit(void);
/* Installed in the machine; what a container allows says os/memory_limit.h. */
size_t process_memory_total(void);
/* "Linux 6.1.0-20-amd64 x86_64"; `text` holds `capacity` bytes. */
void process_system(char *text, size_t capacity);
/* Resident bytes of this process. */
size_t process_resident(void);

/* For tools that start servers. The child, where it returns 0, gets SIGKILL when the parent dies.
 * Returns the pid, or -1 and why in errno. */
long process_fork(void);
void process_kill(long pid);
/* The child of this pid if it ended: its exit code, or 128 + signal. */
bool process_reap(long pid, int *code);
/* After SIGCHLD: the first process of a container inherits every orphan in it. */
void process_bury_strangers(void);
/* Writes everything to a descriptor, waiting as needed. */
NODISCARD enum err process_write_all(int fd, const char *data, size_t size);
/* Stands still, for DEBUG SLEEP. */
void process_stall(time_ms duration_ms);
void process_wait(time_us duration_us);
/* Becomes the program anew, started in this folder; returns only if that failed. Whatever is not
 * meant to be inherited is closed. */
void process_restart(const char *executable, const char *directory, char *const *words);
/* How gladly the system kills this process when memory runs out: -1000 to 1000. */
int process_oom_score(void);
/* False when the system refuses it. */
bool process_set_oom_score(int score);
/* A number above 1 that is new with each boot of the machine, and the same in all its containers;
 * 0 without /proc. */
uint64_t process_boot_id(void);
/* Behind a filter of system calls, which may kill for changing a priority or an owner. */
bool process_has_filter(void);
/* Runs system calls that such a filter may kill for, and nothing but system calls, in a child
 * process. Returns what `attempt` does, or ERR_PERMISSION if the child was killed. */
NODISCARD enum err process_try_in_child(enum err (*attempt)(const void *context),
                                        const void *context);
/* Ignores SIGPIPE and SIGHUP, and forgets what a parent had ignored or blocked. */
void process_prepare_signals(void);

/* The number of a group of users; ERR_NOT_FOUND when there is none of this name. */
NODISCARD enum err process_find_group(const char *name, unsigned *id);

#endif
