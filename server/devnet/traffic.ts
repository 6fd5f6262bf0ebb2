import { Effect, Random } from "effect"
import { backgroundJob } from "../../core/plugin/for-server.ts"
import { type Address, encodeFunctionData, type Hex } from "viem"
import { TOKEN_ABI, TOKEN_ADDRESS } from "./token.ts"
import type { Wallet } from "./wallet.ts"

/** A transfer to `to`, or an approval for it. */
export interface Move {
  readonly kind: "transfer" | "approve"
  readonly from: Address
  readonly to: Address
  readonly value: bigint
}

/** The value from which a transfer counts as large, in units of 10^-6. */
export const LARGE = 10n ** 12n

/** The deposit addresses of the demo's ledger. Only deposits pay them. */
export const CUSTOMERS: ReadonlyArray<Address> = [
  "0x1111111111111111111111111111111111111111",
  "0x2222222222222222222222222222222222222222",
]

const LARGE_EVERY = 3
const DEPOSIT_EVERY = 3
const APPROVAL_EVERY = 20
const TO_SELF_EVERY = 30

/** A random number of whole tokens, in units of 10^-6. */
const tokens = (least: number, most: number) =>
  Effect.map(Random.nextIntBetween(least, most), (count) => BigInt(count) * 10n ** 6n)

/** One second of traffic: a small transfer, and sometimes a large one, an approval or a self-transfer. */
export const movesOf = Effect.fnUntraced(function* (second: number, holders: ReadonlyArray<Address>) {
  const [from, to, other] = yield* Random.shuffle(holders)
  if (from === undefined || to === undefined || other === undefined) return []
  const small = yield* tokens(1, 1_000)
  const large = LARGE + 1_000n * (yield* tokens(0, 4_000))
  const moves: Array<Move> = [{ kind: "transfer", from, to, value: small }]
  if (second % LARGE_EVERY === 0) moves.push({ kind: "transfer", from: to, to: other, value: large })
  if (second % APPROVAL_EVERY === 0) moves.push({ kind: "approve", from: other, to: from, value: small * 10n })
  if (second % TO_SELF_EVERY === 0) moves.push({ kind: "transfer", from: other, to: other, value: large })
  return moves
})

/** One second of deposits. They are frequent enough that a reorg usually replaces the block of one. */
const depositsOf = Effect.fnUntraced(function* (second: number, holders: ReadonlyArray<Address>) {
  const [from] = yield* Random.shuffle(holders)
  const [to] = yield* Random.shuffle(CUSTOMERS)
  if (second % DEPOSIT_EVERY !== 1 || from === undefined || to === undefined) return []
  return [{ kind: "transfer", from, to, value: yield* tokens(1, 1_000) } satisfies Move]
})

/** The token call for a move. */
export const callOf = ({ kind, from, to, value }: Move): { from: Address; to: Address; data: Hex } => ({
  from,
  to: TOKEN_ADDRESS,
  data: encodeFunctionData({ abi: TOKEN_ABI, functionName: kind, args: [to, value] }),
})

const send = (wallet: Wallet, move: Move) => {
  const { from, to, data } = callOf(move)
  return wallet.attempt((client) => client.sendTransaction({ account: from, to, data }))
}

/** Sends moves every second, forever. Skips seconds in which the node fails, and logs once per outage. */
export const keepMoving = (
  wallet: Wallet,
  holders: ReadonlyArray<Address>,
  hasDeposits: () => boolean,
): Effect.Effect<never> =>
  Effect.gen(function* () {
    let isHealthy = true
    let second = 0
    const moveOnce = Effect.gen(function* () {
      const moves = yield* movesOf(second, holders)
      if (hasDeposits()) moves.push(...(yield* depositsOf(second, holders)))
      second++
      isHealthy = yield* Effect.forEach(moves, (move) => send(wallet, move), { discard: true }).pipe(
        Effect.as(true),
        Effect.catchTag("DevnetError", (error) =>
          isHealthy ? Effect.as(Effect.logWarning(error.message), false) : Effect.succeed(false),
        ),
      )
    })
    return yield* backgroundJob("move the devnet's tokens", moveOnce, { after: "1 second" })
  })
