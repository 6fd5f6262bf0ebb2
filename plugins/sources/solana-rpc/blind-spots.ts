import { Effect } from "effect"
import type { Answers, Interest, Skipped } from "../../../core/plugin/index.ts"
import type { ReadBlock } from "../../shared/blocks/chain.ts"
import type { TokenChange } from "./block.ts"
import { listedBy, type Selector, walletsOf } from "./selector.ts"
import { ANSWERS } from "./stored.ts"
import { type Gap, keptAnswer, type WatchedAddress } from "./trail.ts"

/* Signs that a monitor has missed a payment. Each can be harmless. */

type Interests = ReadonlyArray<Interest<Selector>>

export interface BlindSpot {
  readonly concerns: (interest: Interest<Selector>) => boolean
  readonly problem: string
  /** The slots that may hold the payment. By default, that is the one in which the sign was seen. */
  readonly slots?: Gap
}

export const unsearched = ({ address, owner }: WatchedAddress, { from, to }: Gap): BlindSpot => ({
  concerns: ({ selector }) => listedBy(selector).includes(address) || walletsOf(selector).some((one) => one === owner),
  problem: `the balance of ${address} changed in the slots ${from} to ${to}, but the node's index names no transaction there. Unless that was a reward, recheck these slots`,
  slots: { from, to },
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
  slots: { from: slot, to: slot },
  problem: `${amount} lamports reached ${account} as plain SOL up to slot ${slot}, and are not credited, because their payer was not found. Recheck that slot. If that finds nothing, and an explorer shows that someone else sent them, credit them by hand, and note their transaction's signature, because a later recheck can still deliver them`,
})

/** The skipped ranges of the monitors that some blind spots concern, which were seen in a slot. */
export const skippedOf = (
  spots: ReadonlyArray<BlindSpot>,
  interests: Interests,
  slot: number,
): ReadonlyArray<Skipped> =>
  spots.flatMap(({ concerns, problem: reason, slots: { from, to } = { from: slot, to: slot } }) =>
    interests.filter(concerns).map(({ id }) => ({ interest: id, from, to, count: to - from + 1, reason })),
  )

const KEY = ANSWERS.blindSpots.key()

/**
 * Makes the step of a run that adds blind spots to the last of some blocks, which were read from a slot on. If that slot
 * has no block yet, they wait for the next read. The first read also adds those that 0.12.0 has stored as answers.
 */
export const makeAddSpots = (answers: Answers) => {
  let waiting: ReadonlyArray<BlindSpot> = []
  let hasLoaded = false

  const takeStored = Effect.fnUntraced(function* (from: number, slot: number) {
    const [last] = yield* answers.before(KEY, from)
    const stored = last === undefined ? [] : ANSWERS.blindSpots.decode(last.value)
    // A run that resumes before this slot finds them again.
    if (stored.length > 0) yield* answers.put([keptAnswer(KEY, slot, ANSWERS.blindSpots.encode([]))])
    hasLoaded = true
    return stored.map(({ interest, problem }): BlindSpot => ({ concerns: ({ id }) => id === interest.id, problem }))
  })

  return Effect.fnUntraced(function* (
    blocks: ReadonlyArray<ReadBlock>,
    from: number,
    spots: ReadonlyArray<BlindSpot>,
    interests: Interests,
  ) {
    waiting = [...waiting.filter((old) => !spots.some(({ problem }) => problem === old.problem)), ...spots]
    const last = blocks.at(-1)
    if (last === undefined || last.primary < from) return blocks
    const all = [...(hasLoaded ? [] : yield* takeStored(from, last.primary)), ...waiting]
    waiting = []
    const skipped = skippedOf(all, interests, last.primary).map((one) => ({ ...one, code: "maybe_missed" as const }))
    return skipped.length === 0 ? blocks : [...blocks.slice(0, -1), { ...last, skipped }]
  })
}
