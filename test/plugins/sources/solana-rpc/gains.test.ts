import { assert, it } from "vitest"
import { changesOf, type Transaction } from "../../../../plugins/sources/solana-rpc/block.ts"
import { isRent, receivedIn, senderOf, unsyncedPaymentIn } from "../../../../plugins/sources/solana-rpc/gains.ts"

const WRAPPED = "So11111111111111111111111111111111111111112"
const USD = "U".repeat(32)
const RENT = 2_039_280
const FEE = 5
const KEYS = [..."ABCDE"].map((letter) => letter.repeat(32))
const [WALLET, PAYER] = [KEYS[0]!, KEYS[1]!]

/** The change of an account's lamports. A token account of the wallet also has its mint and the change of its tokens. */
type Move = number | readonly [lamports: number, mint: string, tokens: number]

const holding = (index: number, mint: string) => ({ account: KEYS[index]!, owner: WALLET, mint, decimals: 9 })

/** A transaction with a move for each account. The wallet comes first, and also pays the fee. The payer is second. */
const transactionOf = (moves: ReadonlyArray<Move>): Transaction => {
  const balances = (done: 0 | 1) => ({
    lamports: moves.map(
      (move, i) => RENT + 1000 + done * ((typeof move === "number" ? move : move[0]) - (i === 0 ? FEE : 0)),
    ),
    tokens: new Map(
      moves.flatMap((move, i) =>
        typeof move === "number"
          ? []
          : [[i, { ...holding(i, move[1]), amount: BigInt(500 + done * move[2]) }] as const],
      ),
    ),
  })
  const signed = { signature: "", index: 0, feePayer: WALLET, signers: [WALLET], fee: BigInt(FEE), memos: [] }
  return { ...signed, keys: KEYS.slice(0, moves.length), before: balances(0), after: balances(1) }
}

it.each<[string, Array<Move>, Array<[bigint, string | null]>]>([
  ["wrapped SOL counts once, and in full despite the fee", [0, -100, [100, WRAPPED, 100]], [[100n, PAYER]]],
  ["wrapping pays nobody", [-100, 0, [100, WRAPPED, 100]], []],
  ["unwrapping pays nobody", [100, 0, [-100, WRAPPED, -100]], []],
  ["a sync pays nobody", [0, 0, [0, WRAPPED, 100]], []],
  ["a move between a wallet's accounts pays nobody", [0, 0, [0, USD, -100], [0, USD, 100]], []],
  ["a stranger's rent does not make wrapping a payment", [-100, -70, [100, WRAPPED, 100], [70, USD, 0]], []],
  [
    "two accounts share one gain",
    [0, 0, [0, USD, -50], [0, USD, 60], [0, USD, 60]],
    [
      [60n, null],
      [10n, null],
    ],
  ],
])("%s", (_, moves, expected) => {
  const paid = changesOf(transactionOf(moves)).filter((change) => receivedIn(change) > 0n)
  assert.deepStrictEqual(
    paid.map((change) => [receivedIn(change), senderOf(change)]),
    expected,
  )
})

it.each<[string, Array<Move>, bigint, bigint]>([
  ["a stranger sent it", [0, -100, 100], 100n, 0n],
  ["the wallet sent it", [-100, 0, 100], 0n, 0n],
  ["each sent a part", [-40, -60, 100], 60n, 0n],
  ["another receiver may be the wallet's", [-100, -60, 100, 60], 0n, 60n],
  ["token balances show that another receiver is not the wallet's", [-100, -60, [100, WRAPPED, 0], 60], 0n, 0n],
])("plain SOL in an account of wrapped SOL counts as far as it is certain, if %s", (_, moves, received, doubtful) => {
  const payment = unsyncedPaymentIn(transactionOf(moves), 2, holding(2, WRAPPED), BigInt(RENT))
  assert.deepStrictEqual([payment.arrived, payment.received, payment.doubtful], [100n, received, doubtful])
})

it("takes only a whole and possible price for each byte for rent", () => {
  const amounts = [-293n, 0n, 2_039_280n, 2_039_281n, 2_074_080n, 2_930_000n]
  assert.deepStrictEqual(amounts.filter(isRent), [2_039_280n, 2_074_080n])
})
