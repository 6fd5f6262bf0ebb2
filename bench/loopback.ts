/* Runs a benchmark in a network namespace with loopback alone, for a program that listens on every address. */
import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { readlinkSync } from "node:fs"
import { networkInterfaces } from "node:os"
import { isRoot } from "../test/support/programs.ts"

/** Tells the inner process which namespace it has left. */
const OUTER = "BLOCKWATCHER_BENCH_OUTER_NETWORK"

/** A user other than root needs a user namespace too. It keeps its ID there, because PostgreSQL refuses to run as root. */
const UNSHARE = [
  "--net",
  ...(isRoot ? [] : ["--map-current-user", "--keep-caps"]),
  "sh",
  "-c",
  'PATH="$PATH:/usr/sbin:/sbin" ip link set lo up && exec "$@"',
  "sh",
]

const ownNamespace = (): string => readlinkSync("/proc/self/ns/net")

/** Whether this process is in a namespace of `rerunOnLoopback`. A machine that is merely offline could connect at any time. */
export const isOnLoopback = (): boolean =>
  process.env[OUTER] !== undefined &&
  process.env[OUTER] !== ownNamespace() &&
  Object.keys(networkInterfaces()).join() === "lo"

/** Why this process cannot get such a namespace, if so. */
export const obstacleToLoopback = (): string | undefined => {
  if (process.env[OUTER] !== undefined) return `${OUTER} is set, but this is no new namespace with loopback alone`
  const { error, status, stderr } = spawnSync("unshare", [...UNSHARE, "true"], { encoding: "utf8" })
  return status === 0 ? undefined : (error?.message ?? stderr.trim())
}

/** Runs this program again in a new namespace, with further arguments. Returns its exit code. */
export const rerunOnLoopback = async (further: ReadonlyArray<string>): Promise<number> => {
  const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1), ...further]
  const child = spawn("unshare", [...UNSHARE, ...command], {
    env: { ...process.env, [OUTER]: ownNamespace() },
    stdio: "inherit",
  })
  // This process outlives the other, so that its caller can clean up.
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.kill(signal))
  const [code] = await once(child, "exit")
  return code ?? 1
}
