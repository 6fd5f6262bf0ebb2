/* Who pays whom on the exchange's chain. A block's label is also the amount of its transfer. */
import { address, type Parties, SENDER } from "../chain.ts"

export const ALICE = address("2")
export const BOB = address("3")
/** Is removed with `afterHead`. */
export const CAROL = address("4")
/** Is removed without `afterHead`. */
export const DAVE = address("5")
/** Moves from the customers to the wallets. */
export const ERIN = address("6")
/** Is added while his deposit waits. */
export const FRANK = address("7")
export const HOT_WALLET = address("8")
/** Is removed with `afterHead`. */
export const OLD_WALLET = address("d")

const paymentTo = (to: Parties["to"]): Parties => ({ from: SENDER, to })

/** The transfers of all other blocks do not concern the exchange. */
export const TRANSFERS = new Map<number, Parties>([
  // 0.12.0 has credited these, and reverted 8.
  [1, paymentTo(ALICE)],
  [2, paymentTo(ALICE)],
  [3, paymentTo(ALICE)],
  [4, paymentTo(ALICE)],
  [6, paymentTo(BOB)],
  [8, paymentTo(ALICE)],
  [108, paymentTo(ALICE)],
  [109, paymentTo(BOB)],
  // It has read these, which are no deposits.
  [5, { from: HOT_WALLET, to: ALICE }],
  [7, paymentTo(HOT_WALLET)],
  // It has read these, which wait for the confirmations of the action.
  [110, paymentTo(ALICE)],
  [111, paymentTo(ALICE)],
  // These wait for the confirmations of the network when the lists change.
  [112, paymentTo(CAROL)],
  [113, paymentTo(DAVE)],
  [114, paymentTo(ERIN)],
  [115, paymentTo(FRANK)],
  [116, { from: OLD_WALLET, to: ALICE }],
  [117, paymentTo(ALICE)],
  // These are mined after the upgrade.
  [118, paymentTo(CAROL)],
  [119, paymentTo(ERIN)],
  [120, { from: ERIN, to: ALICE }],
  [121, { from: OLD_WALLET, to: ALICE }],
  [122, paymentTo(ALICE)],
])

/** The chain before its reorg. */
export const firstChain = (head: number): Array<number> => Array.from({ length: head + 1 }, (_, block) => block)

/** The chain after a reorg has replaced the blocks from 8 on. */
export const finalChain = (head: number): Array<number> =>
  firstChain(head).map((block) => (block < 8 ? block : 100 + block))
