import type { StoredAnswer } from "../../../../core/plugin/index.ts"
import { ANSWERS, type SampleBlock } from "../stored.ts"

/** A member's answers at one block, by the key of each request. Raw answers stay usable when a monitor is edited. */
export interface MemberAnswers {
  readonly block: SampleBlock
  /** The answers by the key of each request, and the `NOTES` about them. */
  readonly answers: Record<string, string | null>
}

/** What is known about the members of one interest at a block. A member that was not read there keeps older answers. */
export interface Sample {
  readonly interest: string
  readonly block: SampleBlock
  readonly members: Map<string, MemberAnswers>
  /** The answer of the call in `each`, or the listing of its queue. It is undefined without either, or until it is read. */
  listing: Listing | undefined
  /** The block up to which the sample stays in the store. */
  keptUntil: number
}

export type Listing = readonly [request: string, answer: string | null]

export const sampleKey = (interest: string): string => ANSWERS.sample.key({ interest })

export const encodeSample = ({ interest, block, members, listing, keptUntil }: Sample): StoredAnswer => {
  const value = ANSWERS.sample.encode([
    block.timestamp,
    Array.from(members, ([key, one]) => [key, one.answers, one.block.hash === block.hash ? null : one.block]),
    ...(listing === undefined ? ([] as const) : ([listing] as const)),
  ])
  return { key: sampleKey(interest), primary: block.number, hash: block.hash, keptUntil, value }
}

export const decodeSample = ({ key, primary, hash, value, keptUntil = primary }: StoredAnswer): Sample => {
  const [timestamp, stored, listing] = ANSWERS.sample.decode(value)
  const block = { number: primary, hash, timestamp }
  const members = new Map(stored.map(([member, answers, older]) => [member, { answers, block: older ?? block }]))
  return { interest: key.slice(ANSWERS.sample.prefix.length), block, members, listing, keptUntil }
}
