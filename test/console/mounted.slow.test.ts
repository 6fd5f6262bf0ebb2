import { once } from "node:events"
import { createServer, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import type { Page } from "playwright-core"
import { assert, describe, it, onTestFinished } from "vitest"
import { GraphqlServer } from "../../server/index.ts"
import { HEADERS, PATH, startScripted, TOKEN } from "../server/mount/hosts.ts"
import { launchBrowser } from "../support/browser.ts"
import { transfer } from "../support/scripted-network.ts"
import { press } from "./support.ts"

const LOGIN = "alice:wonder"

/** Mounts the console behind a guard, which answers what it does not admit with a challenge, or else with 403. */
const mountBehind = async (challenge: string | null, admits: (request: IncomingMessage) => boolean) => {
  const { runtime, feed } = await startScripted()
  const plane = await GraphqlServer.handlers(runtime, { path: PATH, token: TOKEN })
  const challenged: Array<string> = []
  const server = createServer((request, response) => {
    if (admits(request)) return plane.handle(request, response)
    if (request.url!.startsWith(PATH)) challenged.push(request.url!)
    if (challenge === null) response.writeHead(403).end()
    else response.writeHead(401, { "www-authenticate": challenge }).end()
  })
  server.on("upgrade", (request, socket, head) =>
    admits(request)
      ? plane.upgrade(request, socket, head)
      : socket.end(`HTTP/1.1 401 Unauthorized\r\nwww-authenticate: ${challenge}\r\n\r\n`),
  )
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => plane.close().then(() => server.close().closeAllConnections()))
  const page = await (await runtime.run(launchBrowser)).context.newPage()
  page.setDefaultTimeout(60_000)
  page.setDefaultNavigationTimeout(180_000)
  return { page, feed, challenged, address: `127.0.0.1:${(server.address() as AddressInfo).port}${PATH}/` }
}

const signIn = async (page: Page, token: string) => {
  await page.getByLabel("API token").fill(token)
  await press(page, "button", "Sign in")
}

describe("the mounted console", () => {
  it("works behind the host's HTTP Basic, which asks for its password only once", async () => {
    const { page, feed, challenged, address } = await mountBehind(
      'Basic realm="ops"',
      ({ headers }) => headers.authorization === `Basic ${btoa(LOGIN)}`,
    )
    // This fills the browser's own cache of passwords. Playwright's credentials would answer every further prompt.
    await page.goto(`http://${LOGIN}@${address}login`)
    await page.goto(`http://${address}#/matches`)
    await signIn(page, "wrong")
    await page.getByText("The server does not accept this token").waitFor()
    assert.lengthOf(challenged, 1)
    await signIn(page, TOKEN)
    await page.getByText("Connected", { exact: true }).first().waitFor()
    feed.append([transfer(2222)])
    await page.getByText("value 2222").waitFor()

    await page.evaluate(`localStorage.setItem("graphiql:authorization", "${HEADERS.authorization}")`)
    const introspected = page.waitForResponse((one) => one.request().postData()?.includes("__schema") === true)
    await press(page, "link", "GraphiQL")
    assert.strictEqual((await introspected).status(), 200)
    // GraphiQL sends its token with each subscription, after a handshake that has only the host's password.
    await page.locator(".graphiql-tab-button", { hasText: "Checkpoints" }).click()
    await page.waitForFunction(`localStorage.getItem("graphiql:query")?.includes("Checkpoints")`)
    await page.locator(".graphiql-execute-button").click()
    await page.locator(".result-window", { hasText: "updatedAt" }).waitFor()
    assert.lengthOf(challenged, 1)
  })

  it("works behind a host that checks the bearer token too", async () => {
    const { page, address } = await mountBehind(
      null,
      ({ method, headers }) => method === "GET" || headers.authorization === HEADERS.authorization,
    )
    await page.addInitScript(`sessionStorage.setItem("blockwatcher token ${PATH}/", "${TOKEN}")`)
    await page.goto(`http://${address}`)
    await page.getByRole("heading", { name: "Overview" }).waitFor()
  })
})
