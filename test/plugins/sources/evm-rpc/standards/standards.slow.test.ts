import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parseAbi } from "viem"
import { effectOf } from "../../../../../plugins/sources/evm-rpc/standards/effects.ts"
import { changesOf, KINDS, STANDARDS } from "../../../../../plugins/sources/evm-rpc/standards/index.ts"
import { forwarderOf } from "../../../../../plugins/sources/evm-rpc/wire/calls/batches.ts"
import { ACCOUNT } from "../../../../support/anvil.ts"
import { DAY, THIEF } from "../../../../support/constants.ts"
import own from "../../../../support/contracts/Controllers.json" with { type: "json" }
import governance from "../../../../support/contracts/Governance.json" with { type: "json" }
import standIns from "../../../../support/contracts/Roles.json" with { type: "json" }
import { callData } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startWatchHarness } from "../../../../support/watch-harness.ts"
import { deployDelay, deployTimelock } from "../queues/queues.ts"
import { type Case, takeStep } from "./case.ts"
import { CASES, safeLookalike } from "./cases.ts"
import { LIBRARY_CASES } from "./library-cases.ts"

/** Watches a contract that a case's controller owns, and checks that each step pages. */
const play = Effect.fnUntraced(function* (deploy: Case) {
  const { chain, contracts, watch, resources, pages, until, monitorsOf } = yield* startWatchHarness()
  const { address, steps, blindSpot, governed } = yield* wait(() => deploy(contracts, chain))
  const owned = governed ?? (yield* wait(() => contracts.deploy(governance.Exchange, "address", address)))
  yield* watch([owned])
  const { kinds } = yield* resources().inspectAddress("n", address)
  const { blindSpots = [] } = yield* resources().inspectAddress("n", owned)
  const monitors = yield* monitorsOf(address)
  assert.deepStrictEqual(
    monitors.flatMap(({ error }) => error ?? []),
    [],
  )

  // The case of the governor begins with a harmful proposal that waits.
  if (!kinds.includes("governor")) assert.isEmpty(pages(), "old grants do not page")

  for (const step of steps) {
    const [page, , signature, ...args] = step
    const before = pages().length
    const data = signature === undefined ? undefined : callData(signature, ...args)
    yield* wait(() => takeStep(chain, address, step))
    yield* until(`a page says ${page}`, () =>
      Effect.sync(() =>
        pages()
          .slice(before)
          .some(({ text }) => page.test(text)),
      ),
    )
    // Where a waiting call cannot be run ahead of time, it pages only if it is decoded.
    if (data !== undefined && !forwarderOf(data))
      assert.oneOf(effectOf(data)?.[1].kind, ["control", "upgrade"], `the kind of ${signature}`)
  }
  if (blindSpot !== undefined) assert.match(blindSpots.join("\n"), blindSpot)
  const reads = monitors.flatMap(({ selector }) => Object.keys((selector as { reads?: object }).reads ?? {}))
  return { kinds, reads, blindSpots, texts: pages().map(({ text }) => text) }
}, Effect.scoped)

it("exactly the standards that can control a contract have cases", () => {
  for (const kind of KINDS) assert.strictEqual(CASES[kind].length > 0, STANDARDS[kind].control !== null, kind)
})

for (const kind of KINDS.filter((name) => CASES[name].length > 0))
  it.live(`${kind}: each declared change of control pages, and its blind spot is named`, () =>
    Effect.gen(function* () {
      const results = yield* Effect.forEach(CASES[kind], (deploy) => play(deploy))
      for (const { kinds } of results) assert.include(kinds, kind)
      const paged = results.flatMap(({ texts }) => texts).join("\n")
      assert.isNotEmpty(paged)
      const { control, controlEvents = {} } = STANDARDS[kind]
      for (const { events, value } of [...changesOf({ kinds: [kind] }), { events: controlEvents }]) {
        const names = Object.keys(events).map((form) => form.split("(")[0])
        for (const name of names) assert.match(paged, new RegExp(`\\b${name} on `), `no step has caused ${name}`)
        if (value === undefined) continue
        assert.include(
          results.flatMap(({ reads }) => reads),
          value.name,
        )
        if (names.length === 0) assert.include(paged, value.name, `no step has changed ${value.name}`)
      }
      const unseen = results.flatMap(({ blindSpots }) => blindSpots).join("\n")
      for (const part of control?.blindSpot?.text("\n").split("\n") ?? []) assert.include(unseen, part)
    }),
  )

for (const [kind, [deploy]] of Object.entries<ReadonlyArray<Case>>(LIBRARY_CASES))
  it.live(`${kind}: a thief's role pages while it waits in a timelock`, () =>
    Effect.gen(function* () {
      const { chain, contracts, watch, expectPage, monitorsOf } = yield* startWatchHarness()
      const { address, governed = address, steps, empower } = yield* wait(() => deploy!(contracts, chain))
      const timelock = yield* wait(() => deployTimelock(chain))
      yield* wait(() => empower!(timelock.address))
      yield* watch([governed])
      assert.isNotEmpty(yield* monitorsOf(timelock.address))
      const [, , signature, ...args] = steps[0]!
      yield* wait(() => timelock.schedule({ to: address, data: callData(signature!, ...args) }))
      yield* expectPage(/0x90F7…b906/)
    }),
  )

it.live("the modules and the threshold of a multisig that is no Safe are watched too", () => play(safeLookalike))

it.live("a new proposer and a cooldown of zero in the Delay of a watched Safe page once each", () =>
  Effect.gen(function* () {
    const { chain, contracts, watch, expectPage, sampled, pages } = yield* startWatchHarness()
    const { address, executor: safe } = yield* wait(() => deployDelay(chain))
    yield* watch([safe])
    yield* wait(() => contracts.execute(safe, address, callData("enableModule(address)", THIEF)))
    yield* expectPage(/Delay module.*EnabledModule.*0x90F7…b906/)
    yield* wait(() => contracts.execute(safe, address, callData("setTxCooldown(uint256)", 0)))
    yield* expectPage(/Delay module.*cooldown is 0 s/)
    yield* sampled
    assert.lengthOf(pages(), 2)
  }),
)

it.live("a timelock() that counts seconds is a setting, and no controller", () =>
  Effect.gen(function* () {
    const { contracts, watch, resources, told, sampled, pages } = yield* startWatchHarness()
    const abi = parseAbi([
      "function timelock() view returns (uint256)",
      "event SetTimelock(address indexed caller, uint256 newTimelock)",
    ])
    const vaults = yield* Effect.forEach([3 * DAY, 3 * DAY, 0], (delay) =>
      wait(() => contracts.deploy(own.CuratedVault, "uint256", delay)),
    )
    yield* watch([{ address: vaults[0]!, abi }, ...vaults.slice(1)])
    const { control = [] } = yield* resources().inspectAddress("n", vaults[1]!)
    assert.deepStrictEqual(control, [`Its owner is the account ${ACCOUNT}, which obeys a single key`])
    for (const vault of vaults) yield* wait(() => contracts.send(vault, "submitTimelock(uint256)", 7 * DAY))
    yield* told(/^warning: .*SetTimelock/)
    yield* sampled
    assert.deepStrictEqual(pages(), [])
  }),
)

it.live("the ABI tells numbers and flags from small addresses, which stay controllers", () =>
  Effect.gen(function* () {
    const { contracts, resources } = yield* startWatchHarness()
    const address = yield* wait(() => contracts.deploy(own.SmallValues))
    const abi = parseAbi(["function governance() view returns (bool)", "function guardian() view returns (uint256)"])
    const { control = [] } = yield* resources().inspectAddress("n", address, { abis: { [address.toLowerCase()]: abi } })
    assert.deepStrictEqual(
      control.map((step) => step.split(" is ")[0]),
      ["Its owner", "Its timelock"],
    )
  }),
)

it.live("a proposal with a type, as Venus logs it, is told with its calls", () =>
  Effect.gen(function* () {
    const { contracts, token, watch, told } = yield* startWatchHarness()
    const governor = yield* wait(() => contracts.deploy(standIns.TypedGovernor))
    yield* watch([governor])
    yield* wait(() => contracts.send(governor, "add(address,bytes)", token, callData("setOwner(address)", THIEF)))
    yield* wait(() => contracts.send(governor, "propose()"))
    yield* told(/made a proposal .* hands the ownership .*Tidy up/)
  }),
)

it.live("a stored watch gains a standard at its next inspection, without a page or a reset alert", () =>
  Effect.gen(function* () {
    const { chain, contracts, node, watch, told, refreshAfter, sampled, deliveries, pages, expectPage } =
      yield* startWatchHarness()
    const vault = yield* wait(() => contracts.deploy(standIns.Wards))
    const timelock = yield* wait(() => deployTimelock(chain, 30 * DAY))
    // Until this ends, the server knows no wards, like release 0.7.0.
    node.rewrite = (request) => request.replaceAll(callData("wards(address)", THIEF).slice(2, 10), "ffffffff")
    yield* watch([vault, timelock.address])
    yield* wait(() => contracts.send(vault, "rely(address)", timelock.address))
    yield* wait(() => timelock.schedule({ to: ACCOUNT, data: "0x" }))
    yield* told(/^warning: .*empty call/)
    delete node.rewrite
    yield* refreshAfter(DAY)
    yield* sampled
    assert.isEmpty(pages())
    assert.lengthOf(
      deliveries().filter(({ message }) => message.text.includes("empty call")),
      1,
    )
    yield* wait(() => contracts.send(vault, "rely(address)", THIEF))
    yield* expectPage(/0x90F7…b906 is now a ward/)
  }),
)

it.live("a new authorizer of Balancer and a new fee setter of Uniswap V2 page", () =>
  play(async (contracts) => ({
    address: await contracts.deploy(standIns.Authorized),
    steps: [
      [/the authorizer is now/, ACCOUNT, "setAuthorizer(address)", THIEF],
      [/feeToSetter is 0x90F7…b906/, ACCOUNT, "setFeeToSetter(address)", THIEF],
    ],
  })),
)
