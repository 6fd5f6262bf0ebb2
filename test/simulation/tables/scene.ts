/* What the parts of a seed share. */
import { setTimeout as sleep } from "node:timers/promises"
import type { Scene as SmallScene } from "../small/scene.ts"

export const NETWORKS = ["eth", "base"] as const
export type Network = (typeof NETWORKS)[number]

export const JOURNAL_DEPTH = 8

export interface Scene extends Pick<SmallScene, "randomFor" | "log" | "reach" | "report"> {
  /** Whether the servers are a cluster on PostgreSQL. Time is then real. */
  readonly isCluster: boolean
  /** The time between two polls of a network, in ms. */
  readonly pollMs: number
}

/** Waits for a condition, and returns whether it has come true in so many polls. */
export const comesTrue = async ({ pollMs }: Scene, polls: number, condition: () => boolean | Promise<boolean>) => {
  const deadline = Date.now() + polls * pollMs
  for (let waitMs = pollMs / 50; !(await condition()); waitMs = Math.min(2 * waitMs, pollMs / 2)) {
    if (Date.now() > deadline) return false
    await sleep(waitMs)
  }
  return true
}
