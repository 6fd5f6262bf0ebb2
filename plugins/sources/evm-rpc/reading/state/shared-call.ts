import type { StateRequest } from "../../selectors/reads/request.ts"
import { optionalTimestamp, ZERO_ADDRESS } from "../../wire/values.ts"
import type { Traits } from "./learned.ts"
import compiled from "./shared-call.json" with { type: "json" }

/*
 * Makes many reads in one `eth_call`. Slots are read by code that a state override puts at their contracts, in a call that
 * reads nothing else.
 *
 * A contract can tell this call from a plain one. An override puts its code at address 0, so that `msg.sender` is 0, and a
 * function may see that code. Without overrides, `msg.sender` is a contract. Each function is then compared with a plain
 * call every 10 minutes, and goes alone if they differ.
 */

/** The bytecode of shared-call.yul, which describes the input and the output. */
export const SHARED_CODE: string = compiled.SharedCall.bytecode

export const MARKER = Buffer.from("bw:reads").toString("hex")

/**
 * The longest input of a shared call, in hex digits. With its code, it must fit the 49,152 bytes of a creation
 * (EIP-3860).
 */
const MAX_INPUT_DIGITS = 2 * 49_152 - (SHARED_CODE.length - 2)

/** What the input has in place of a length, for the reads that are one instruction. */
export const ACCOUNT_READS: Partial<Record<StateRequest["kind"], string>> = {
  balance: "ffff",
  code: "fffe",
  delegate: "fffd",
}

/**
 * The address of Arbitrum's precompile that the shared call asks for the block's number. Its code must not be
 * overridden.
 */
const ARB_SYS = `0x${"64".padStart(40, "0")}`

const digitsOf = ({ data }: StateRequest): number => 44 + Math.max(0, data.length - 2)

export const isSlot = ({ kind }: StateRequest): boolean => kind === "storage"

const canShare = (request: StateRequest): boolean => {
  const { kind, address } = request
  if (kind === "view") return digitsOf(request) <= MAX_INPUT_DIGITS
  return address !== ZERO_ADDRESS && (isSlot(request) ? address !== ARB_SYS : kind in ACCOUNT_READS)
}

/** Splits reads into groups that fit one call. */
const sharedGroups = (
  requests: ReadonlyArray<StateRequest>,
  maxReads: number,
): ReadonlyArray<ReadonlyArray<StateRequest>> => {
  const groups: Array<Array<StateRequest>> = []
  let digitsLeft = 0
  for (const request of requests) {
    if (digitsOf(request) > digitsLeft || groups.at(-1)!.length >= maxReads) {
      groups.push([])
      digitsLeft = MAX_INPUT_DIGITS
    }
    groups.at(-1)!.push(request)
    digitsLeft -= digitsOf(request)
  }
  return groups
}

/** Divides reads into those of each shared call, and those that go alone. */
export const divide = (
  requests: ReadonlyArray<StateRequest>,
  { maxShared, maxSlots, overrides }: Traits,
  mayShare: (request: StateRequest) => boolean = () => true,
) => {
  const most = { slots: overrides ? Math.min(maxShared, maxSlots) : 0, others: maxShared }
  const {
    singles = [],
    slots = [],
    others = [],
  } = Object.groupBy(requests, (one) => {
    const part = isSlot(one) ? "slots" : "others"
    return most[part] > 0 && canShare(one) && mayShare(one) ? part : "singles"
  })
  return { groups: [...sharedGroups(others, most.others), ...sharedGroups(slots, most.slots)], singles }
}

/** Encodes reads as the input of a shared call, in hex without `0x`. */
export const sharedInput = (requests: ReadonlyArray<StateRequest>): string =>
  requests
    .map(({ kind, address, data }) => {
      const length = ACCOUNT_READS[kind] ?? (data.length / 2 - 1).toString(16).padStart(4, "0")
      return address.slice(2) + length + data.slice(2)
    })
    .join("")

/** The answer of a read that a shared call cannot make, as when it needs more gas or room than that has. */
export const GOES_ALONE: unique symbol = Symbol("goes alone")

/** The block in which a call ran, as the EVM saw it. */
export interface BlockCheck {
  readonly number: number
  readonly timestamp: number | null
}

export interface SharedOutput {
  readonly blockCheck: BlockCheck
  /** The answers of the first reads, as far as the output is complete. */
  readonly answers: ReadonlyArray<string | null | typeof GOES_ALONE>
}

const OUTPUT = new RegExp(`${MARKER}[0-9a-f]{32}[0-9a-f]*`, "gi")

/** Finds the output in an error or a result. Nodes put revert data in different places, and shorten it in messages. */
export const findOutput = (answer: unknown): string | undefined =>
  Array.from(JSON.stringify(answer).matchAll(OUTPUT), ([found]) => found).toSorted((a, b) => b.length - a.length)[0]

/** Decodes the output of a shared call; undefined if the result is not that of one. */
export const sharedOutput = (result: unknown): SharedOutput | undefined => {
  const output = findOutput(result)?.slice(MARKER.length)
  if (output === undefined) return undefined
  const answers: Array<SharedOutput["answers"][number]> = []
  for (let at = 32; at + 8 <= output.length;) {
    const status = output.slice(at, at + 2)
    const end = at + 8 + 2 * Number.parseInt(output.slice(at + 2, at + 8), 16)
    if (end > output.length) break
    if (status === "01") answers.push(`0x${output.slice(at + 8, end).toLowerCase()}`)
    else answers.push(status === "00" ? null : GOES_ALONE)
    at = end
  }
  const number = Number.parseInt(output.slice(0, 16), 16)
  return { blockCheck: { number, timestamp: optionalTimestamp(`0x${output.slice(16, 32)}`) }, answers }
}
