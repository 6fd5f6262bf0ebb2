import { Clock, Effect } from "effect"
import {
  counted,
  endOf,
  isAfter,
  nextOf,
  type SourceOutcome,
  type SourceRun,
} from "../../../../../core/plugin/index.ts"
import type { Config } from "../../config.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Selector } from "../../selectors/selector.ts"
import type { Header } from "../../wire/header.ts"

/** A chain with fewer blocks is cheap to read from its beginning. */
const SHORT_CHAIN = 10_000

/** How long a node may lack emitted blocks before that is an error. The shorter time applies. */
const LOWER_HEAD = { polls: 10, ms: 4000 }

interface EmittedHashes {
  hashOf(block: number): string | undefined
}

type Run = Pick<SourceRun<Selector>, "resume" | "waiting" | "offerRewind">

/** Explains why no block is read although the node answers: confirmations are missing, or its chain became shorter. */
export class Waiting {
  readonly #config: Config
  readonly #run: Run
  readonly #known: EmittedHashes
  #lowerSince: number | null = null
  #isLogged = false

  constructor(config: Config, run: Run, known: EmittedHashes) {
    this.#config = config
    this.#run = run
    this.#known = known
  }

  /**
   * To be called after each poll and the read that followed it. Publishes what the network waits for, and returns the error
   * to show once the node has lacked emitted blocks for too long.
   *
   * @param next the first block that was not emitted
   * @param target the newest confirmed block
   */
  readonly check = Effect.fnUntraced(function* (
    this: Waiting,
    by: RpcNode,
    latest: Header,
    next: number,
    target: number,
  ): Effect.fn.Return<string | null> {
    const unconfirmed = next > target && next <= latest.number ? this.#unconfirmed(latest, next) : null
    yield* this.#run.waiting?.(unconfirmed) ?? Effect.void
    if (latest.number >= next - 1) {
      this.#lowerSince = null
      this.#isLogged = false
      return null
    }
    const now = yield* Clock.currentTimeMillis
    const reason = yield* this.#lowerHead(by, latest, next)
    const patience = Math.min(LOWER_HEAD.ms, LOWER_HEAD.polls * this.#config.poll_interval_ms)
    if (now - (this.#lowerSince ??= now) < patience) return null
    if (!this.#isLogged) yield* Effect.logWarning(reason)
    this.#isLogged = true
    return reason
  })

  #unconfirmed(latest: Header, next: number): string {
    const { confirmations } = this.#config
    return typeof confirmations === "number"
      ? `block ${next} has ${latest.number - next} of ${counted(confirmations, "confirmation")} and is read when the chain reaches block ${next + confirmations}`
      : `block ${next} is read when it is ${confirmations}`
  }

  /**
   * Returns the message for a node whose head is below the next block to read, with what the operator can do. A node
   * that is syncing looks like one that lost its chain, so the operator decides whether anything is retracted.
   */
  readonly #lowerHead = Effect.fnUntraced(function* (this: Waiting, by: RpcNode, latest: Header, next: number) {
    const fact = `${by.client.label} is at block ${latest.number}; waiting until it has block ${next}, the next one to read`
    if (next === this.#config.start) return `${fact}. To begin at an earlier block, change start`
    if (this.#run.offerRewind === undefined) return fact
    const command = yield* this.#run.offerRewind(endOf(this.#lastToKeep(latest)))
    return `${fact}. If the node is syncing, wait. If it was restarted with a new chain, this retracts the matches of the old chain and reads the new one: ${command}`
  })

  #lastToKeep({ number, hash }: Header): number {
    if (this.#known.hashOf(number) === hash) return number
    if (number < SHORT_CHAIN) return 0
    // A local fork of a public chain is too long to read from block 0.
    return Math.max(0, Math.min(number, this.#run.resume.start?.primary ?? number))
  }
}

/**
 * Logs a warning if a reorg has replaced every block since the network's start. A node that was restarted with
 * a new chain looks like that, and the blocks before the start would not be read.
 */
export const warnOfReplacedChain = Effect.fnUntraced(function* ({ resume }: Run, outcome: SourceOutcome) {
  if (outcome._tag !== "Invalidated" || resume.start === null) return
  const first = nextOf(resume.start)
  if (isAfter(outcome.from, resume.start) || first <= 1 || first >= SHORT_CHAIN) return
  yield* Effect.logWarning(
    `every block since the network's start was replaced; it continues at block ${first}. If the node was restarted with a new chain, this delivers the matches of the earlier blocks too: \`blockwatcher backfill MONITOR --from 1 --sink SINK\``,
  )
})
