import { keccak256, parseEventLogs, toHex, zeroAddress } from "viem"
import { addressOf } from "../../../../../../../server/devnet/simulated/transfer.ts"
import { ACTOR } from "./trees.ts"

/** A frame of `callTracer`. */
export interface Frame {
  readonly type: string
  readonly from: string
  readonly to?: string | undefined
  readonly value?: string
  readonly input: string
  readonly error?: string | null | undefined
  readonly revertReason?: string | null
  readonly calls?: ReadonlyArray<Frame>
  readonly logs?: ReadonlyArray<any>
}

/** How another client describes what anvil ran. */
export interface Dialect {
  /** Rewrites the trace of a transaction, which has the logs of its frames. */
  readonly rewrite: (root: Frame) => Frame
  /** A transaction that the chain adds to each block, and whose trace shows no transfer. */
  readonly extra?: { readonly fields: object; readonly trace: Frame }
}

const call = (from: string, to: string, value: string, calls: ReadonlyArray<Frame> = []): Frame => ({
  type: "CALL",
  from,
  to,
  value,
  input: "0x",
  calls,
})

/** Each self-destruct is as its contract logged it. Frames that revert have no logs, and stay as they are. */
const correct = ({ logs = [], calls = [], ...frame }: Frame): Frame => {
  const [log] = parseEventLogs({ abi: ACTOR, eventName: "Destructs", logs: [...logs] })
  if (log === undefined) return { ...frame, calls: calls.map(correct) }
  const end = { ...call(log.address, log.args.to.toLowerCase(), toHex(log.args.value)), type: "SELFDESTRUCT" }
  return { ...frame, calls: [...calls.filter(({ type }) => type !== "SELFDESTRUCT").map(correct), end] }
}

const [BOOTLOADER, VALUE_SIMULATOR, BASE_TOKEN] = [0x8001, 0x8009, 0x800a].map(addressOf) as [string, string, string]
const FEE = "0x2"

/** A revert has only a `revertReason`, and a call with value goes through a system contract. */
const onZksync = ({ type, error, calls = [], ...rest }: Frame): Frame => {
  const failure = {
    error: error === "execution reverted" ? null : (error ?? null),
    revertReason: error === "execution reverted" ? "Error function_selector = 0x, data = 0x" : null,
  }
  const frame = { ...rest, type: type.toLowerCase(), ...failure, calls: calls.map(onZksync) }
  if (type !== "CALL" || BigInt(rest.value ?? 0) === 0n) return frame
  const inner = [call(VALUE_SIMULATOR, BASE_TOKEN, "0x0"), frame]
  return { ...call(rest.from, VALUE_SIMULATOR, "0x0", inner), input: rest.input, ...failure }
}

/** The bootloader has the account prepay its fee, and then make the transaction's call. */
const inBootloader = (root: Frame): Frame => {
  const own = onZksync(root)
  const failure = { error: own.error, revertReason: own.revertReason ?? null }
  const prepays = call(BOOTLOADER, root.from, "0x0", [onZksync(call(root.from, BOOTLOADER, FEE))])
  const executes = { ...call(BOOTLOADER, root.from, "0x0", [own]), ...failure }
  const refunds = call(BOOTLOADER, BASE_TOKEN, "0x0")
  return { ...call(zeroAddress, BOOTLOADER, root.value ?? "0x0", [prepays, executes, refunds]), ...failure }
}

const [TICKETS, SUBMITTER, FEES, ESCROW] = [0x6e, 0xa11a5, 0xfee, 0xe5c].map(addressOf) as [
  string,
  string,
  string,
  string,
]

/** The submission of a retryable ticket: its deposit is minted, and pays the fees and the escrow. */
const ticket = (type: string): NonNullable<Dialect["extra"]> => ({
  fields: { type: "0x69", from: SUBMITTER, to: TICKETS, value: "0x0", input: "0x", depositValue: "0x5" },
  trace: call(
    SUBMITTER,
    TICKETS,
    "0x0",
    [call(zeroAddress, SUBMITTER, "0x5"), call(SUBMITTER, FEES, FEE), call(SUBMITTER, ESCROW, "0x3")].map((frame) => ({
      ...frame,
      type,
    })),
  ),
})

/** The hash of the transaction that a dialect adds to a block. */
export const extraHash = (blockHash: string): string => keccak256(toHex(`extra ${blockHash}`))

export const DIALECTS = {
  geth: { rewrite: correct },
  "a root without error": { rewrite: (root) => ({ ...correct(root), error: undefined }) },
  ZKsync: { rewrite: (root) => inBootloader(correct(root)) },
  "Nitro 3.3": { rewrite: correct, extra: ticket("CALL") },
  "older Nitro": { rewrite: correct, extra: ticket("INVALID") },
} satisfies Record<string, Dialect>

const actionOf = ({ type, from, to, value = "0x0", input }: Frame) => {
  if (type === "SELFDESTRUCT") return { type: "suicide", action: { address: from, refundAddress: to, balance: value } }
  if (type.startsWith("CREATE"))
    return { type: "create", action: { from, value, init: input }, result: { address: to } }
  return { type: "call", action: { callType: type.toLowerCase(), from, to, value, input }, result: { output: "0x" } }
}

/** A trace as the items of `trace_block`. */
export const flatten = (frame: Frame, traceAddress: ReadonlyArray<number> = []): ReadonlyArray<object> => {
  const { error, calls = [] } = frame
  return [
    { ...actionOf(frame), ...(error && { error, result: null }), subtraces: calls.length, traceAddress },
    ...calls.flatMap((inner, i) => flatten(inner, [...traceAddress, i])),
  ]
}
