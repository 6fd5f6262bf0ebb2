import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { keccak256, stringToBytes } from "viem"
import { addressOf } from "../../server/devnet/simulated/transfer.ts"
import { WALLET } from "../support/constants.ts"
import { callData } from "../support/standard-contracts.ts"
import { wait } from "../support/wait.ts"
import { assertFitsPhone } from "./support/looks.ts"
import { startScene } from "./support/stories.ts"

it.live("Contracts and the map show the one pauser of a real token with a thousand minters", () =>
  Effect.gen(function* () {
    const app = yield* startScene(0, {})
    const token = yield* wait(() => app.contracts.token())
    const grant = (role: string, holder: string) => ({
      to: token,
      data: callData("grantRole(bytes32,address)", keccak256(stringToBytes(role)), holder),
    })
    yield* wait(() => app.chain.send([grant("PAUSER_ROLE", WALLET)]))
    for (let first = 10_000; first < 11_000; first += 20)
      yield* wait(() =>
        app.chain.send(Array.from({ length: 20 }, (_, i) => grant("MINTER_ROLE", addressOf(first + i)))),
      )
    yield* app.watch({ [token]: "Token" })
    for (const view of ["watch", "map"])
      yield* wait(async () => {
        const page = await app.open(`/contracts?${view}=protocol`)
        await page.getByText("Other controllers may exist").waitFor()
        await assertFitsPhone(page)
        assert.include(await page.locator("p:visible", { hasText: WALLET }).innerText(), "PAUSER_ROLE")
        assert.include(await page.getByRole("table").innerText(), "MINTER_ROLE")
        assert.isBelow(await page.locator("main *").count(), 1000)
      })
    assert.deepEqual(app.takeTroubles(), [])
  }),
)
