/* What failed inside a transaction that succeeded. Wallets that run calls for others catch a failure, and only log it. */
import { Effect } from "effect"
import { evmAddress } from "../../../../shared/evm-address.ts"
import { type AddressBook, addressValue } from "../../../../shared/worded-values.ts"
import { type Arguments, hashOfText, readArguments } from "../../wire/calls/arguments.ts"
import type { Log } from "../../wire/logs.ts"
import type { Decoder } from "./decoder.ts"
import { reasonOf } from "./revert.ts"

/** The most inner failures that are described. Core shows no more, and each reason may need a contract's ABI. */
const MAX_FAILURES = 10

const USER_OPERATION = "UserOperationEvent(bytes32,address,address,uint256,bool,uint256,uint256)"

const REASONS = new Set(
  ["UserOperationRevertReason", "PostOpRevertReason"].map((name) =>
    hashOfText(`${name}(bytes32,address,uint256,bytes)`),
  ),
)

/** Names what failed, if anything did. `words` are the topics and then the data, because versions index different arguments. */
type Read = (words: Arguments, nameAt: (i: number) => string) => string | false

const READS = new Map(
  Object.entries<Read>({
    "ExecutionFailure(bytes32,uint256)": () => "its Safe transaction",
    "ExecutionFromModuleFailure(address)": (_, nameAt) => `the transaction of the module ${nameAt(0)}`,
    // Of the multisig wallet that came before the Safe.
    "ExecutionFailure(uint256)": (words) => `its transaction ${words.integer(0)}`,
    [USER_OPERATION]: (words, nameAt) => words.integer(4) === 0n && `the user operation of ${nameAt(1)}`,
    // Of OpenZeppelin's forwarder for ERC-2771.
    "ExecutedForwardRequest(address,uint256,bool)": (words, nameAt) =>
      words.integer(2) === 0n && `the forwarded call of ${nameAt(0)}`,
  }).map(([signature, read]) => [hashOfText(signature), read]),
)

const digitsOf = (...parts: ReadonlyArray<string>): string => parts.map((part) => part.slice(2).toLowerCase()).join("")

/** What the call of a user operation reverted with, and the account that returned that. */
const revertOfOperation = ({ address, topics }: Log, logs: ReadonlyArray<Log>) => {
  const own = logs.find(
    (log) => log.address === address && REASONS.has(log.topics[0] ?? "") && log.topics[1] === topics[1],
  )
  const data = own && readArguments(digitsOf(own.data), (args) => args.bytes(1))
  return data === undefined ? undefined : { data, contract: `0x${topics[2]?.slice(-40)}` }
}

/**
 * Describes the inner failures that a transaction's logs report, such as that of a user operation. Any contract can log
 * such an event, so each sentence says who reports it.
 */
export const failuresIn = (logs: ReadonlyArray<Log>, book: AddressBook, decoder: Decoder) => {
  const nameOf = (address: string) => addressValue("", evmAddress.format(address), book).short
  const isNamed = ({ address }: Log) => Number(book.nameOf(address) !== undefined)
  const failed = logs.flatMap((log) => {
    const [topic = "", ...indexed] = log.topics
    const read = READS.get(topic)
    const what =
      read && readArguments(digitsOf(...indexed, log.data), (words) => read(words, (i) => nameOf(words.address(i))))
    return what ? [{ log, what }] : []
  })
  const shown = failed.toSorted((a, b) => isNamed(b.log) - isNamed(a.log)).slice(0, MAX_FAILURES)
  return Effect.forEach(shown, ({ log, what }) => {
    const returned = revertOfOperation(log, logs)
    return Effect.map(returned === undefined ? Effect.undefined : reasonOf(returned, decoder), (reason) => {
      const sentence = `${nameOf(log.address)} reports that ${what} failed, so none of its payments or calls took effect.`
      return reason === undefined ? sentence : `${sentence} Reason: ${reason}`
    })
  }).pipe(
    Effect.map((sentences) =>
      failed.length > shown.length
        ? [...sentences, `${failed.length - shown.length} more are reported as failed.`]
        : sentences,
    ),
  )
}
