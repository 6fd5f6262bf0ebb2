/* The transfers that tokens log, in all standard forms. Addresses are in lower case. */
import { counted } from "../../../../core/plugin/index.ts"
import { type Arguments, hashOfText, readArguments } from "./calls/arguments.ts"
import { logsCoin } from "./coin-logs.ts"
import type { Log } from "./logs.ts"
import type { LoggedPayment } from "./receipt.ts"
import { TRANSFER_TOPIC } from "./token-transfer.ts"
import { areDigits, isWordHex, ZERO_ADDRESS } from "./values.ts"

interface Logged extends LoggedPayment {
  readonly id?: string
  /** Set if the transfer comes from a `Deposit` or `Withdrawal`, which contracts other than wrappers emit too. */
  readonly isWrapping?: true
}

export interface TokenTransfer extends Logged {
  readonly token: string
}

/** The transfers that were read from logs. `gaps` has sentences that say what was left out. */
export interface TransfersWithGaps<Transfer> {
  readonly transfers: ReadonlyArray<Transfer>
  readonly gaps: ReadonlyArray<string>
}

/**
 * Reads the transfers of a log; undefined if it has another form. `words` are the topics and then the data, because
 * early tokens index fewer arguments.
 */
type Read = (words: Arguments, log: Log) => ReadonlyArray<Logged> | undefined

const between = (words: Arguments, first: number) => ({ from: words.address(first), to: words.address(first + 1) })

const readBatch: Read = (words, { data }) =>
  readArguments(data.slice(2), (args) => {
    const [ids, values] = [0, 1].map((at) => args.list(at, (items, i) => items.integer(i)))
    const { from, to } = between(words, 1)
    return ids!.length === values!.length
      ? ids!.map((id, i) => ({ from, to, id: `${id}`, value: values![i]! }))
      : undefined
  })

const READERS = new Map<string | undefined, Read>([
  [
    TRANSFER_TOPIC,
    (words, { topics }) => [
      {
        ...between(words, 0),
        ...(topics.length === 4 ? { id: `${words.integer(2)}`, value: 1n } : { value: words.integer(2) }),
      },
    ],
  ],
  [
    hashOfText("TransferSingle(address,address,address,uint256,uint256)"),
    (words) => [{ ...between(words, 1), id: `${words.integer(3)}`, value: words.integer(4) }],
  ],
  [hashOfText("TransferBatch(address,address,address,uint256[],uint256[])"), readBatch],
  [
    hashOfText("Deposit(address,uint256)"),
    (words) => [{ from: ZERO_ADDRESS, to: words.address(0), value: words.integer(1), isWrapping: true }],
  ],
  [
    hashOfText("Withdrawal(address,uint256)"),
    (words) => [{ from: words.address(0), to: ZERO_ADDRESS, value: words.integer(1), isWrapping: true }],
  ],
])

const transfersIn = (log: Log): ReadonlyArray<TokenTransfer> | undefined => {
  const { address: token, topics, data } = log
  const read = READERS.get(topics[0]?.toLowerCase())
  if (read === undefined || logsCoin(token)) return []
  if (!topics.every(isWordHex) || !areDigits(data, 2)) return undefined
  const digits = [...topics.slice(1), data].map((hex) => hex.slice(2).toLowerCase()).join("")
  return readArguments(digits, (words) => read(words, log))?.map((one) => Object.assign(one, { token }))
}

/**
 * The most transfers of one token that are read. Each costs a checksum or two, and only batches of ERC-1155 reach this.
 */
const MAX_PER_TOKEN = 20_000

export const tokenTransfers = (logs: ReadonlyArray<Log>): TransfersWithGaps<TokenTransfer> => {
  const read = logs.map(transfersIn)
  const odd = read.filter((one) => one === undefined).length
  const byToken = [
    ...Map.groupBy(
      read.flatMap((one) => one ?? []),
      ({ token }) => token,
    ),
  ]
  const tooMany = byToken.filter(([, { length }]) => length > MAX_PER_TOKEN)
  return {
    transfers: byToken.flatMap(([, all]) => (all.length > MAX_PER_TOKEN ? [] : all)),
    gaps: [
      ...(odd === 0 ? [] : [`Transfers that follow no standard are left out: ${counted(odd, "log")}.`]),
      ...tooMany.map(
        ([token, { length }]) => `The token ${token} is left out, because it has ${counted(length, "transfer")}.`,
      ),
    ],
  }
}
