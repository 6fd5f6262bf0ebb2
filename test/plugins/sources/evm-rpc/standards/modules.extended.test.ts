/* Tests the modules of ERC-7579 in accounts that are watched themselves. cases.ts has the same accounts as controllers. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parseAbi, zeroAddress } from "viem"
import { DAY } from "../../../../support/constants.ts"
import governance from "../../../../support/contracts/Governance.json" with { type: "json" }
import {
  addSafe7579,
  delegateToKernel,
  deployKernel,
  EXECUTOR,
  KERNEL_IMPLEMENTATION,
  VALIDATOR,
} from "../../../../support/protocols/modular-accounts.ts"
import { callData, StandardContracts } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startWatchHarness } from "../../../../support/watch-harness.ts"
import { sendAs } from "./case.ts"

/** With an ABI, these events could also pass for settings. */
const abi = parseAbi([
  "event ModuleInstalled(uint256 moduleTypeId, address module)",
  "event ModuleUninstalled(uint256 moduleTypeId, address module)",
  "event ModuleUninstallResult(address module, bool result)",
])

it.live("each change of a module gives one page and no warning, also if its account is a controller too", () =>
  Effect.gen(function* () {
    const { chain, contracts, watch, sampled, messages, told, monitors } = yield* startWatchHarness()
    const { kernels, safes } = yield* wait(async () => {
      // No upgrade can add an event to a clone, but a delegate call can log one.
      const clone = await contracts.behind(
        "eip-1167",
        await contracts.safeSingleton("1.4.1"),
        StandardContracts.SAFE_SETUP,
      )
      return {
        kernels: [await deployKernel(chain), await delegateToKernel(chain)],
        safes: [await addSafe7579(chain, await contracts.safe("1.4.1")), await addSafe7579(chain, clone)],
      }
    })
    const accounts = [...kernels, ...safes]
    const owned = yield* Effect.forEach([kernels[0]!, safes[0]!], ({ address }) =>
      wait(() => contracts.deploy(governance.Exchange, "address", address)),
    )
    yield* watch([
      ...accounts.map((one, i) => ({ ...one, name: `Account ${i}`, ...(kernels.includes(one) && { abi }) })),
      ...owned,
    ])
    assert.deepStrictEqual(
      (yield* monitors).flatMap(({ error, warning }) => error ?? warning ?? []),
      [],
    )

    const expected: Array<string> = []
    for (const [i, account] of accounts.entries()) {
      const { address, install, uninstall } = account
      for (const [call, sentence] of [
        [install(VALIDATOR), `ModuleInstalled on Account ${i}: the validator 0x7575…7575 was installed`],
        [install(EXECUTOR), `ModuleInstalled on Account ${i}: the executor 0x7575…7575 was installed`],
        [uninstall(EXECUTOR), `ModuleUninstalled on Account ${i}: the executor 0x7575…7575 was removed`],
      ] as const) {
        yield* wait(() =>
          safes.includes(account)
            ? contracts.execute(address, address, callData(...call))
            : sendAs(chain, address, address, ...call),
        )
        expected.push(`critical: ${sentence}`)
      }
    }
    yield* told(new RegExp(`ModuleUninstalled on Account ${accounts.length - 1}`))
    yield* sampled
    assert.sameMembers(
      messages
        .filter(({ severity }) => severity !== "info")
        .map(({ severity, text }) => `${severity}: ${text.split(",")[0]}`),
      expected,
    )
  }),
)

it.live("a Safe that gets the adapter pages for that, and for its modules from the inspection that follows", () =>
  Effect.gen(function* () {
    const { chain, contracts, watch, until, sampled, messages, monitors, told } = yield* startWatchHarness()
    const safe = yield* wait(() => contracts.safe("1.4.1"))
    yield* watch([safe])
    const { install } = yield* wait(() => addSafe7579(chain, safe))
    assert.strictEqual((yield* told(/EnabledModule/)).severity, "critical")
    yield* until("it is inspected", () => Effect.map(monitors, (all) => all.some(({ id }) => id.endsWith("-modules"))))
    yield* wait(() => contracts.execute(safe, safe, callData(...install(EXECUTOR))))
    const pages = () => messages.filter(({ text }) => text.includes("was installed")).map(({ severity }) => severity)
    yield* until("the module is reported", () => Effect.map(sampled, () => pages().length > 0))
    assert.deepStrictEqual(pages(), ["critical"])
  }),
)

it.live("a stored watch gains the modules at its next inspection, and reports no earlier one", () =>
  Effect.gen(function* () {
    const { chain, node, watch, sampled, refreshAfter, messages, expectPage } = yield* startWatchHarness()
    const { address, install } = yield* wait(() => deployKernel(chain))
    // Until this ends, the server does not see Kernel's code, and so knows no modules, like release 0.8.0.
    node.rewrite = (request) => request.replaceAll(KERNEL_IMPLEMENTATION.slice(2), zeroAddress.slice(2))
    yield* watch([address])
    yield* wait(() => sendAs(chain, address, address, ...install(VALIDATOR)))
    yield* sampled
    delete node.rewrite
    yield* refreshAfter(DAY)
    yield* sampled
    yield* wait(() => sendAs(chain, address, address, ...install(EXECUTOR)))
    const page = yield* expectPage(/the executor 0x7575…7575 was installed/)
    assert.deepStrictEqual(
      messages.filter(({ severity }) => severity !== "info"),
      [page],
    )
  }),
)
