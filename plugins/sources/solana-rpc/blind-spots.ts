import { Clock, Effect } from "effect"
import type { Answers, Finding, Interest } from "../../../core/plugin/index.ts"
import type { TokenChange } from "./block.ts"
import { listedBy, type Selector, walletsOf } from "./selector.ts"
import { ANSWERS, type StoredBlindSpot } from "./stored.ts"
import { type Gap, keptAnswer, STORED_EVERY, type WatchedAddress } from "./trail.ts"

/* Signs that a monitor has missed a payment. Each can be harmless, so they are warnings. */

type Interests = ReadonlyArray<Interest<Selector>>

export interface BlindSpot {
  readonly concerns: (interest: Interest<Selector>) => boolean
  readonly problem: string
}

export const unsearched = ({ address, owner }: WatchedAddress, { from, to }: Gap): BlindSpot => ({
  concerns: ({ selector }) => listedBy(selector).includes(address) || walletsOf(selector).some((one) => one === owner),
  problem: `the balance of ${address} changed in the slots ${from} to ${to}, but the node's index names no transaction there. Unless that was a reward, recheck these slots`,
})

export const unlisted = (account: string, owner: string): BlindSpot => ({
  concerns: ({ selector }) => walletsOf(selector).includes(owner),
  problem: `${owner} has had the token account ${account}, which the node did not name in time. Look in an explorer for payments to that account, and recheck their slots`,
})

export const untraced = (
  ids: ReadonlyArray<string>,
  { account }: TokenChange,
  amount: bigint,
  slot: number,
): BlindSpot => ({
  concerns: ({ id }) => ids.includes(id),
  problem: `${amount} lamports reached ${account} as plain SOL up to slot ${slot}, and are not credited, because their payer was not found. Recheck that slot. If that finds nothing, and an explorer shows that someone else sent them, credit them by hand`,
})

const KEY = ANSWERS.blindSpots.key()
/** How long a monitor's warning names a payment that may have been missed. */
const SHOWN_MS = 7 * 86_400_000
/** The most blind spots that a network keeps. The newest stay. */
const MAX_KEPT = 200

/** Reports the blind spots of a run and those of earlier runs. Call it after each read, with the slot that it reached. */
export const makeWarn = (answers: Answers, report: (finding: Finding) => Effect.Effect<void>) => {
  let stored: { readonly slot: number; readonly all: ReadonlyArray<StoredBlindSpot> } | undefined
  let shownTo: Interests | undefined

  const load = Effect.map(answers.before(KEY, Number.MAX_SAFE_INTEGER), ([last]) =>
    last === undefined ? { slot: 0, all: [] } : { slot: last.primary, all: ANSWERS.blindSpots.decode(last.value) },
  )
  const show = ({ interest, problem: subject }: StoredBlindSpot, problem: string | null) =>
    report({ interest, subject, level: "warning", problem })

  return Effect.fnUntraced(function* (spots: ReadonlyArray<BlindSpot>, interests: Interests, reached: number) {
    const { slot, all: old } = (stored ??= yield* load)
    const now = yield* Clock.currentTimeMillis
    const added = spots.flatMap(({ concerns, problem }) =>
      interests.filter(concerns).map(({ id, revision = "" }): StoredBlindSpot => ({
        interest: { id, revision },
        problem,
        until: now + SHOWN_MS,
      })),
    )
    const both = [...new Map([...old, ...added].map((one) => [`${one.interest.id} ${one.problem}`, one])).values()]
    const all = both.filter(({ until }) => until > now).slice(-MAX_KEPT)
    if (added.length > 0 || all.length < old.length || (all.length > 0 && reached >= slot + STORED_EVERY)) {
      stored = { slot: Math.max(slot, reached), all }
      yield* answers.put([keptAnswer(KEY, stored.slot, ANSWERS.blindSpots.encode(all))])
    }
    for (const one of shownTo === interests ? added : [...all, ...added]) yield* show(one, one.problem)
    for (const one of both) if (!all.includes(one)) yield* show(one, null)
    shownTo = interests
  })
}
