import { assertMonitor } from "blockwatcher"
import evmRpc, { evmEvent, evmNativeTransfer, type Payment } from "blockwatcher/plugins/evm-rpc"
import { startTest } from "blockwatcher/testing"
import { pad } from "viem"
import { expect, expectTypeOf, it } from "vitest"
import {
  ALICE,
  BOB,
  deposits,
  holder,
  network,
  programWith,
  TOKEN,
  TRANSFERS,
} from "../../../../core/testing/support.ts"

const include = ["payment"] as const
const tokens = evmEvent({ ...TRANSFERS, id: "tokens", include })
const coin = evmNativeTransfer({ id: "coin", network: "eth", depth: "any", to: ALICE, include })
const transaction = { hash: pad("0x01") }

const paymentsOf = ({ events }: { readonly events: () => Array<{ readonly payment: Payment | null }> }) =>
  events().map(({ payment }) => payment)

it.each([tokens, deposits])(
  "events of $id are separate payments for all monitors, also when mined again",
  async (named) => {
    const event = "event Transfer(address indexed src, address indexed dst, uint256 wad)"
    const [own, other] = [holder(tokens), holder(evmEvent({ ...TRANSFERS, id: "other", event, include }))]
    const sinks = [own, other, holder(deposits)].map(({ sink }) => sink)
    await using app = await startTest(programWith({ sinks, networks: [network({ chain_id: 8453 })] }))
    const args = { from: BOB, to: ALICE, value: 5n } as const
    await app.chain.emit(named.id, { args, transaction }, { args, transaction }, { args }, { args })
    const first = paymentsOf(own)
    expect(first[0]).toMatchObject({ chain: "eip155:8453", asset: TOKEN, from: BOB, to: ALICE, amount: 5n })
    expect(new Set(first.map((payment) => payment!.id)).size).toBe(4)
    await app.chain.include(await app.chain.reorganise())
    expect(own.events()[0]!.block.number).toBe(2)
    expect([paymentsOf(own), paymentsOf(other)]).toEqual([first, first])
  },
)

it("a transfer of coin and a Safe's log of the same transaction are one payment", async () => {
  const event = "event SafeReceived(address indexed sender, uint256 value)"
  const received = evmEvent({ id: "safe", network: "eth", address: ALICE, event, include })
  const [traced, logged] = [holder(coin), holder(received)]
  await using app = await startTest(programWith({ sinks: [traced.sink, logged.sink] }))
  await app.chain.emit(coin, { from: BOB, value: 5n, transaction })
  await app.chain.emit(received, { args: { sender: BOB, value: 5n }, transaction })
  expect(paymentsOf(traced)).toMatchObject([{ asset: null, to: ALICE, amount: 5n, transaction: transaction.hash }])
  expect(paymentsOf(logged)).toEqual(paymentsOf(traced))
})

it("a match from before the field was included has a null payment", async () => {
  await using app = await startTest(programWith({ sinks: [holder(deposits).sink] }))
  await app.chain.emit(deposits, { args: { value: 5n } })
  const { items } = await app.feed.matches({ monitor: evmEvent({ ...TRANSFERS, id: deposits.id, include }) })
  const { payment } = items[0]!.match.event
  expectTypeOf(payment).toEqualTypeOf<Payment | null>()
  expect(payment).toBeNull()
})

it("a monitor's test derives the payment that its predicate reads", () =>
  assertMonitor({
    plugins: [evmRpc],
    monitor: evmEvent({ ...TRANSFERS, id: "large", include, predicate: "has(payment) && payment.amount > 5" }),
    events: [
      { args: { value: 6 }, expect: "match" },
      { args: { value: 5 }, expect: "none" },
      { args: { from: BOB, to: BOB, value: 6 }, expect: "none" },
    ],
  }))
