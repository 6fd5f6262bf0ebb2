import { readFileSync, readlinkSync } from "node:fs"
import { hostname } from "node:os"

/**
 * Creates this runtime's lease holder id: host, boot id, pid namespace, pid, process start time (clock ticks since
 * boot) and a random UUID. Boot id, namespace, pid and start time identify a process uniquely (proc_pid_stat(5),
 * namespaces(7)), so other processes on the machine can detect that it has exited.
 */
export const makeHolder = (): string =>
  [hostname(), boot() ?? "", namespace() ?? "", process.pid, startOf(process.pid) ?? "", crypto.randomUUID()].join(" ")

/** Whether the holder's process has exited. Always false for a process on another machine. */
export const isGone = (holder: string): boolean => {
  const [, theirBoot, theirNamespace, pid, start] = holder.split(" ")
  if (theirBoot === undefined || theirNamespace === undefined || pid === undefined || start === undefined) return false
  if (theirBoot === "" || start === "" || theirBoot !== boot() || theirNamespace !== namespace()) return false
  const started = startOf(Number(pid))
  return started === null ? !isAlive(Number(pid)) : started !== start
}

/** Describes a holder for messages. */
export const describeHolder = (holder: string): string => {
  const [host, , , pid] = holder.split(" ")
  return pid === undefined ? holder : `process ${pid} on ${host}`
}

const read = (path: string): string | null => {
  try {
    return readFileSync(path, "utf8")
  } catch {
    // The process does not exist, or the system has no /proc.
    return null
  }
}

let bootId: string | undefined
let pidNamespace: string | undefined

// Both are kept, because they cannot change and a cluster checks its holders after every read of the leases.
const boot = (): string | null => (bootId ??= read("/proc/sys/kernel/random/boot_id")?.trim()) ?? null

const namespace = (): string | null => {
  try {
    return (pidNamespace ??= readlinkSync("/proc/self/ns/pid"))
  } catch {
    return null
  }
}

/** Whether a process exists. It sends signal 0, which also finds the processes of other users that /proc may hide. */
const isAlive = (pid: number): boolean => {
  try {
    return process.kill(pid, 0)
  } catch (cause) {
    return !(cause instanceof Error && "code" in cause && cause.code === "ESRCH")
  }
}

/** The start time of a process. Empty for a zombie, and null if it cannot be read. */
const startOf = (pid: number): string | null => {
  const stat = read(`/proc/${pid}/stat`)
  if (stat === null) return null
  // The command name in parentheses may contain any character. After it, the state is field 1 and the start time is
  // field 20.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
  return fields[0] === "Z" || fields[0] === "X" ? "" : (fields[19] ?? null)
}
