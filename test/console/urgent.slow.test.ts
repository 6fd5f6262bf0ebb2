import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { zeroAddress, zeroHash } from "viem"
import { TOKEN_ADDRESS } from "../../server/devnet/token.ts"
import { ACCOUNT } from "../support/anvil.ts"
import { DAY, THIEF, usd, WALLET } from "../support/constants.ts"
import governance from "../support/contracts/Governance.json" with { type: "json" }
import { callData, openZeppelin } from "../support/standard-contracts.ts"
import { wait } from "../support/wait.ts"
import { rowOf } from "./support/cards.ts"
import { assertAccessible, assertFitsPhone } from "./support/looks.ts"
import { startScene } from "./support/stories.ts"

/** Five contracts behind one timelock, in which an upgrade of the beacon of the last one waits. */
const upgradeScene = Effect.gen(function* () {
  const app = yield* startScene(0, { [TOKEN_ADDRESS]: "DEVD", [ACCOUNT]: "Deployer", [WALLET]: "Guardian" })
  const { contracts } = app
  const { timelock, beacon, vault, named, code } = yield* wait(async () => {
    const settings = ["uint256, address[], address[], address", DAY, [ACCOUNT, WALLET], [ACCOUNT], zeroAddress] as const
    const timelock = await contracts.deploy(openZeppelin("TimelockController"), ...settings)
    const named: Record<string, string> = {}
    for (const letter of "ABCD")
      named[await contracts.deploy(governance.Exchange, "address", timelock)] = `Exchange ${letter}`
    const [first, code] = [await contracts.deploy("Silent"), await contracts.deploy("Silent")]
    const beacon = await contracts.deploy(openZeppelin("UpgradeableBeacon"), "address, address", first, timelock)
    const vault = await contracts.deploy(openZeppelin("BeaconProxy"), "address, bytes", beacon, "0x")
    await contracts.send(vault, "set(address,bool)", timelock, false)
    await contracts.send(TOKEN_ADDRESS, "transfer(address,uint256)", vault, usd(1_000_000))
    return { timelock, beacon, vault, named, code }
  })
  yield* app.watch({ ...named, [vault]: "Main vault" })
  const call = [beacon, 0, callData("upgradeTo(address)", code), zeroHash, zeroHash, DAY]
  yield* wait(() => contracts.send(timelock, "schedule(address,uint256,bytes,bytes32,bytes32,uint256)", ...call))
  const link = yield* app.linkTo("scheduled", timelock)
  const { match } = yield* wait(() => app.api(`{ match(id: "${link.split("/")[2]}") { event message { title } } }`))
  return { ...app, vault, link, match }
})

it.live("a waiting call's title names the contract that it concerns before the others of its timelock", () =>
  Effect.map(upgradeScene, ({ match }) =>
    assert.match(match.message.title, /^Would replace the code of .*\(which controls Main vault, .* and 2 more\)$/),
  ),
)

it.live("a waiting call's page shows at once who scheduled it, who can cancel it, and its id", () =>
  Effect.gen(function* () {
    const app = yield* upgradeScene
    yield* wait(async () => {
      const page = await app.open(app.link)
      const text = await page.getByRole("region", { name: "The waiting call" }).innerText()
      assert.match(text, new RegExp(`Scheduled by\\s+Deployer\\s+${ACCOUNT}`))
      assert.match(text, new RegExp(`Who can cancel[^]*Guardian\\s+${WALLET}`))
      assert.include(text, app.match.event.key)
      await assertAccessible(page)
      await assertFitsPhone(page)
    })
    assert.deepEqual(app.takeTroubles(), [])
  }),
)

it.live("Contracts puts a robbed contract first, names its loss, and adds up its alarms", () =>
  Effect.gen(function* () {
    const app = yield* upgradeScene
    const { client } = app.chain
    yield* wait(() => app.contracts.send(app.vault, "set(address,bool)", THIEF, false))
    const theft = yield* wait(async () => {
      await client.impersonateAccount({ address: app.vault })
      await client.setBalance({ address: app.vault, value: 10n ** 18n })
      const data = callData("transfer(address,uint256)", THIEF, usd(900_000))
      return client.sendTransaction({ account: app.vault, to: TOKEN_ADDRESS, data })
    })
    yield* app.linkTo("funds-leaving", theft)
    yield* app.linkTo("owner", THIEF)
    const first = wait(
      async () =>
        (await app.api("{ contracts(firingFirst: true, first: 1) { nodes { name } } }")).contracts.nodes[0].name,
    )
    assert.strictEqual(yield* first, "Main vault")
    yield* wait(async () => {
      const page = await app.open("/contracts")
      await rowOf(page, "Main vault").getByRole("link", { name: "DEVD is leaving Main vault" }).waitFor()
      assert.match(await page.getByRole("row").nth(1).innerText(), /Loss[^]*\d open alerts[^]*3 unacknowledged/)
      assert.match(await rowOf(page, "Exchange A").innerText(), /Would replace the code[^]*1 unacknowledged/)
      await assertAccessible(page)
      await assertFitsPhone(page)
    })

    // The loss's alert ends with its window, but nobody has seen it yet.
    for (let hour = 0; hour < 3; hour++) yield* app.sample(3600)
    assert.strictEqual(yield* first, "Main vault")
    assert.deepEqual(app.takeTroubles(), [])
  }),
)
