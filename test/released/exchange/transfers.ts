/* Who pays whom on the exchange's chain. A block's label is also the amount of its transfer. */
import { address, type Parties, SENDER } from "../chain.ts"
import { isSince, type Release } from "../releases.ts"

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

// Only 0.13.0 lists these. Each changes while the node is down.
/** Is removed. */
export const GRACE = `0x${"12".repeat(20)}` as const
/** Moves from the customers to the wallets. */
export const HEIDI = `0x${"13".repeat(20)}` as const
/** Is added. */
export const IVAN = `0x${"14".repeat(20)}` as const
/** Is removed. */
export const COLD_WALLET = `0x${"15".repeat(20)}` as const

const paymentTo = (to: Parties["to"]): Parties => ({ from: SENDER, to })

/** The transfers of all other blocks do not concern the exchange. */
export const TRANSFERS = new Map<number, Parties>([
  // The release has credited these, and reverted 8. 0.13.0 has also reverted 6, and credited it again.
  [1, paymentTo(ALICE)],
  [2, paymentTo(ALICE)],
  [3, paymentTo(ALICE)],
  [4, paymentTo(ALICE)],
  [6, paymentTo(BOB)],
  [6.1, paymentTo(BOB)],
  [8, paymentTo(ALICE)],
  [108, paymentTo(ALICE)],
  [109, paymentTo(BOB)],
  // It has read these, which are no deposits.
  [5, { from: HOT_WALLET, to: ALICE }],
  [7, paymentTo(HOT_WALLET)],
  [7.1, paymentTo(HOT_WALLET)],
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
  // These are mined after those changes.
  [118, paymentTo(CAROL)],
  [119, paymentTo(ERIN)],
  [120, { from: ERIN, to: ALICE }],
  [121, { from: OLD_WALLET, to: ALICE }],
  [122, paymentTo(ALICE)],
  // 0.13.0 has not seen these, because its node is down. They are mined before the lists change again.
  [123, paymentTo(GRACE)],
  [124, paymentTo(HEIDI)],
  [125, paymentTo(IVAN)],
  [126, { from: COLD_WALLET, to: BOB }],
  // These are mined after that.
  [127, paymentTo(GRACE)],
  [128, paymentTo(HEIDI)],
  [129, { from: COLD_WALLET, to: BOB }],
  [130, paymentTo(IVAN)],
])

const upTo = (head: number) => Array.from({ length: head + 1 }, (_, block) => block)

/** The chain before its reorg. Since 0.13.0, that also replaces the blocks 6 and 7, and mines their transfers again. */
export const firstChain = (release: Release, head: number): Array<number> =>
  upTo(head).map((block) => (isSince(release, "0.13.0") && (block === 6 || block === 7) ? block + 0.1 : block))

/** The chain after a reorg has replaced the transfers from block 8 on. */
export const finalChain = (head: number): Array<number> => upTo(head).map((block) => (block < 8 ? block : 100 + block))
