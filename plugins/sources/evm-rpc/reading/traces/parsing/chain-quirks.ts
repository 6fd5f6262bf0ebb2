// What some chains do differently in traces. Where it can be, a chain is known by frames that no other chain can have.
import { knownChain } from "../../../chains/table.ts"
import { BOOTLOADER } from "../../../wire/coin-logs.ts"
import { DEPLOYER } from "../../../wire/transactions.ts"
import { areDigits, ZERO_ADDRESS } from "../../../wire/values.ts"
import { byPath, type Calls, type Frame } from "./frames.ts"

const addressOf = (number: number): string => `0x${number.toString(16).padStart(40, "0")}`

/** Passes on every call with a value on ZKsync, in the name of its sender. */
const VALUE_SIMULATOR = addressOf(0x8009)

/**
 * Whether a trace is one of ZKsync, by the chain's id or by the calls of its system addresses. On other chains, those
 * have no code: contracts can pay them, but they make no calls.
 */
const isZkSync = ({ from, to, frames }: Calls, chainId: number | null): boolean =>
  knownChain(chainId)?.family === "zksync" ||
  (from === ZERO_ADDRESS && to === BOOTLOADER) ||
  from === BOOTLOADER ||
  frames.some(
    (frame, i) =>
      frame.from === BOOTLOADER ||
      (frame.from === from && frame.to === BOOTLOADER) ||
      (frame.to === VALUE_SIMULATOR && frames[i + 1]?.path.slice(0, -1).join() === frame.path.join()),
  )

const withoutZkSyncSystem = (frames: ReadonlyArray<Frame>): ReadonlyArray<Frame> => {
  const frameAt = byPath(frames)
  return frames.flatMap((frame): ReadonlyArray<Frame> => {
    const { via, from, to, value, path } = frame
    const isFee = value > 0n && (to === BOOTLOADER || from === BOOTLOADER)
    if (isFee || to === VALUE_SIMULATOR) return []
    if (to === DEPLOYER && value > 0n) return [{ ...frame, isCounted: true }]
    // Older nodes show a delegate call as a call, with the sender, receiver and value of its caller.
    const caller = frameAt(path.slice(0, -1))
    const isDelegate = via === "call" && from !== to && caller?.from === from && caller.to === to
    return [isDelegate ? { ...frame, via: "delegatecall" } : frame]
  })
}

const ARB_SYS = addressOf(0x64)
const ARB_WASM = addressOf(0x71)

/** The receivers of retryable tickets and of Arbitrum's internal transactions. */
const ARB_BOOKKEEPERS: ReadonlySet<string | null> = new Set([addressOf(0x6e), addressOf(0xa4b05)])

/** `activateProgram` and `codehashKeepalive`, which take a fee and return the rest. */
const ARB_WASM_FEES = /^0x(?:58c780c2|c689bad5)/i

const isMint = ({ from, value }: Frame): boolean => from === ZERO_ADDRESS && value > 0n

/**
 * Drops the mints, burns, fees and escrows that Arbitrum's Nitro shows as calls. Before version 3.3 they had a type
 * that is no call.
 */
const withoutNitroSystem = (root: Calls, frames: ReadonlyArray<Frame>): ReadonlyArray<Frame> => {
  const frameAt = byPath(frames)
  const isTicket = frames.some((frame) => isMint(frame) && frame.path.length === 1 && frame.to === root.from)
  const hasBookkeeper = [root, ...frames].some(({ to }) => ARB_BOOKKEEPERS.has(to))
  return frames.filter((frame) => {
    const { from, to, path } = frame
    if (isMint(frame) || (from === ARB_SYS && to === ZERO_ADDRESS)) return false
    if (!isTicket && !hasBookkeeper && from !== ARB_WASM) return true
    const caller = path.length === 1 ? root : frameAt(path.slice(0, -1))
    if (caller === undefined) return true
    if (from === ARB_WASM) return !ARB_WASM_FEES.test(caller.input)
    // A real call comes from the contract that was called.
    return from === caller.to || !(ARB_BOOKKEEPERS.has(caller.to) || (isTicket && caller === root))
  })
}

const CELO_TRANSFER = addressOf(0xfd)

/**
 * Turns a call of Celo's transfer precompile into the payment that it makes. The token contract calls it with the
 * sender, the receiver and the value.
 */
const withCeloTransfer = (frame: Frame, token: string): Frame => {
  const { via, from, to, input } = frame
  if (via !== "call" || from !== token || to !== CELO_TRANSFER) return frame
  const words = input.slice(2, 194).toLowerCase()
  if (words.length < 192 || !areDigits(words)) return frame
  const value = BigInt(`0x${words.slice(128)}`)
  return { ...frame, from: `0x${words.slice(24, 64)}`, to: `0x${words.slice(88, 128)}`, value, input: "0x" }
}

/** The frames of a trace as Ethereum would show them: without fees, mints and the calls that only carry others. */
export const standardFrames = (calls: Calls, chainId: number | null): ReadonlyArray<Frame> => {
  const token = knownChain(chainId)?.celoToken
  const frames = token === undefined ? calls.frames : calls.frames.map((frame) => withCeloTransfer(frame, token))
  return withoutNitroSystem(calls, isZkSync(calls, chainId) ? withoutZkSyncSystem(frames) : frames)
}
