import { Clock, Effect, Result } from "effect"
import { type Finding, formatDuration, type SourceRun } from "../../../../../core/plugin/index.ts"
import type { Reading } from "../../reading/chain.ts"
import { type Peers, PeerWait } from "../../reading/state/peers.ts"

/**
 * How long a read may wait for another network before the monitor shows it, in ms. Finality takes some chains half an
 * hour.
 */
const NORMAL_MS: Readonly<Record<PeerWait["state"], number>> = {
  failing: 5000,
  unmined: 60_000,
  unconfirmed: 3_600_000,
}

const ADVICE: Readonly<Record<PeerWait["state"], string>> = {
  failing: "check that network",
  unmined: "its chain has stopped or its nodes are behind, so check its urls",
  unconfirmed: "check its confirmations",
}

const problemOf = ({ reason, state }: PeerWait): string =>
  `its reads have waited for more than ${formatDuration(NORMAL_MS[state])}, because ${reason}; ${ADVICE[state]}`

/** Lets deferred reads wait for other networks, and shows a long wait as the monitor's `error`. */
export class PeerWaits {
  readonly #peers: Peers
  readonly #report: SourceRun<unknown>["report"]
  /** By monitor: what each of its overdue reads waits for, oldest first. */
  readonly #overdue = new Map<string, Map<object, string>>()

  constructor(peers: Peers, report: SourceRun<unknown>["report"]) {
    this.#peers = peers
    this.#report = report
  }

  /** Repeats a read until it no longer fails with a `PeerWait`. */
  until<A>(interest: Finding["interest"], read: Reading<A>): Reading<A> {
    return Effect.gen({ self: this }, function* () {
      const id = {}
      const began = yield* Clock.currentTimeMillis
      let wellAt = began
      const onWait = (wait: PeerWait) =>
        Effect.flatMap(Clock.currentTimeMillis, (now) => {
          if (wait.state !== "failing") wellAt = now
          const isOverdue = now - (wait.state === "failing" ? wellAt : began) >= NORMAL_MS[wait.state]
          return this.#show(interest, id, isOverdue ? problemOf(wait) : null)
        })
      const repeat = Effect.gen({ self: this }, function* () {
        for (;;) {
          const result = yield* Effect.result(read)
          if (Result.isSuccess(result) || !(result.failure instanceof PeerWait)) return yield* Effect.fromResult(result)
          yield* this.#peers.waitOut(result.failure, onWait)
        }
      })
      return yield* Effect.ensuring(
        repeat,
        Effect.suspend(() => this.#show(interest, id, null)),
      )
    })
  }

  #show(interest: Finding["interest"], read: object, problem: string | null): Effect.Effect<void> {
    const key = `${interest.id} ${interest.revision}`
    const problems = this.#overdue.get(key) ?? new Map<object, string>()
    const before = problems.values().next().value ?? null
    if (problem === null) problems.delete(read)
    else problems.set(read, problem)
    if (problems.size === 0) this.#overdue.delete(key)
    else this.#overdue.set(key, problems)
    const shown = problems.values().next().value ?? null
    if (shown === before || this.#report === undefined) return Effect.void
    return this.#report({ interest, subject: "other networks", level: "error", problem: shown })
  }
}
