import os from "node:os"
import { assert, describe, it, vi } from "@effect/vitest"
import { Effect, Fiber, Layer } from "effect"
import { TestClock } from "effect/testing"
import type { SMTPServerOptions } from "smtp-server"
import { type DeliveryError, Egress } from "../../../../core/plugin/index.ts"
import email from "../../../../plugins/sinks/email/index.ts"
import { launchBrowser } from "../../../support/browser.ts"
import { json } from "../../../support/destinations/chat.ts"
import { makeCertificate, SMTP_PASSWORD, smtpError, startSmtp, trust } from "../../../support/destinations/email.ts"
import { MAX_UINT } from "../../../support/destinations/hostile.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { waitUntil } from "../../../support/wait.ts"
import { FIRING, recordLog, refusalOf, RESOLVED, RETRACTED, startDestination } from "./driver.ts"
import { type Told, TRANSACTION_URL } from "./driver.ts"
import { pluginServices } from "../sink.ts"

const start = Effect.fnUntraced(function* (options: SMTPServerOptions = {}, config: object = {}) {
  const server = yield* startSmtp(options)
  return { ...server, ...(yield* startDestination(email, { ...server.config, ...config })) }
})

/** A sink for `mail.test`, whose connections all go to the local server. */
const startRemote = (config: { readonly url: string }, option = "") => {
  const local = Layer.effect(
    Egress,
    Effect.map(Egress, (egress) =>
      Egress.of({ ...egress, connect: (request) => egress.connect!({ ...request, host: "127.0.0.1" }) }),
    ),
  )
  const url = config.url.replace("127.0.0.1", "mail.test") + option
  return startDestination(email, { ...config, url }, Layer.provideMerge(local, pluginServices()))
}

const assertBlocked = Effect.fnUntraced(function* (attempt: Effect.Effect<void, DeliveryError>, advice: string) {
  const failure = yield* Effect.flip(attempt)
  assert.include(failure.message, advice)
  assert.include(failure, { _tag: "Transient", blocked: true })
  assert.notInclude(failure.message, SMTP_PASSWORD)
})

describe("the email sink", () => {
  it.live("sends text and HTML to every address, and corrections as replies", () =>
    Effect.gen(function* () {
      const to = ["a@example.com, B <b@example.com>", " c@example.com ", "a@example.com"]
      const { mails, deliver, receipts } = yield* start({}, { to })
      yield* deliver(["a", FIRING])
      yield* deliver(["a", RESOLVED])
      yield* deliver(["a", { ...RESOLVED, retracted: true }, FIRING])
      receipts.clear()
      yield* deliver(["a", RETRACTED])
      const [first, resolved, reopened, lost] = mails
      assert.deepStrictEqual(first?.recipients, ["a@example.com", "b@example.com", "c@example.com"])
      const { subject, "message-id": id } = first!.headers
      assert.strictEqual(subject, "🟠 Large outflow: 250,000 USDC from Treasury to 0x7099…79C8")
      for (const part of [first!.text, first!.html]) assert.include(part, TRANSACTION_URL)
      for (const reply of [resolved, reopened]) {
        assert.include(reply?.headers, { "in-reply-to": id, references: id })
      }
      assert.match(resolved!.headers["subject"]!, /^✅ \[Resolved\] Large outflow/)
      assert.match(reopened!.headers["subject"]!, /^🟠 Large outflow: Firing again/)
      assert.include(resolved?.html, RESOLVED.text)
      assert.include(reopened?.text, "Firing again")
      assert.include(lost?.headers["subject"], "Removed by a reorg")
    }),
  )

  it.live("combines 1,000 matches with the critical one first, and replies once for their retractions", () =>
    Effect.gen(function* () {
      const { mails, deliverAll } = yield* start()
      const told = Array.from({ length: 1_000 }, (_, i): Told => [`key-${i}`])
      told[700] = ["key-700", { severity: "critical", monitor: "owner", title: "Owner changed" }]
      yield* deliverAll(told)
      yield* deliverAll(told.map(([key, message]) => [key, { ...message, ...RETRACTED }]))
      assert.lengthOf(mails, 2)
      assert.include(mails[0]?.headers["subject"], "🔴 1,000 matches: Owner changed: 1 match")
      assert.include(mails[1]?.text, "1,000 matches removed by a reorg")
      assert.strictEqual(mails[1]?.headers["in-reply-to"], mails[0]?.headers["message-id"])
    }),
  )

  it.live("fits a phone's screen, and loads nothing", () =>
    Effect.gen(function* () {
      const { mails, deliver } = yield* start()
      const text = `<img src="pixel.png"> ${MAX_UINT}`
      yield* deliver(["a", { title: MAX_UINT, text, fields: [{ name: text, value: text, url: TRANSACTION_URL }] }])
      const { context } = yield* launchBrowser
      yield* Effect.promise(async () => {
        const page = await context.newPage()
        await page.setViewportSize({ width: 320, height: 640 })
        await page.setContent(mails[0]!.html)
        assert.strictEqual(await page.evaluate("document.documentElement.scrollWidth"), 320)
        assert.strictEqual(await page.locator("[src], link, script").count(), 0)
        assert.include(await page.innerText("body"), text)
      })
    }),
  )

  it.live("uses STARTTLS when it is offered, and smtps only with a certificate that it trusts", () =>
    Effect.gen(function* () {
      const certificate = yield* makeCertificate
      const [upgrading, secure] = [yield* start(certificate), yield* start({ ...certificate, secure: true })]
      yield* upgrading.deliver(["a"])
      yield* assertBlocked(secure.deliver(["a"]), "NODE_EXTRA_CA_CERTS")
      yield* assertBlocked((yield* startRemote(upgrading.config)).deliver(["a"]), "NODE_EXTRA_CA_CERTS")
      yield* trust(certificate.cert)
      yield* secure.deliver(["a"])
      yield* assertBlocked((yield* startRemote(secure.config)).deliver(["a"]), "the name on the server's certificate")
      assert.deepStrictEqual([...upgrading.logins, ...secure.logins], [true, true])
      const url = upgrading.config.url.replace("smtp:", "smtps:")
      const mistaken = yield* startDestination(email, { ...upgrading.config, url })
      yield* assertBlocked(mistaken.deliver(["a"]), "write smtp://")
    }),
  )

  it.live("sends a login to another host in clear text only if the URL says so", () =>
    Effect.gen(function* () {
      const { config, logins } = yield* startSmtp()
      yield* assertBlocked((yield* startRemote(config)).deliver(["a"]), "add ?allow_clear_text_login=true")
      assert.isEmpty(logins)
      yield* (yield* startRemote(config, "?allow_clear_text_login=true")).deliver(["a"])
      assert.deepStrictEqual(logins, [false])
    }),
  )

  it.live("waits for a correct login, sender and recipient, and for the egress policy", () =>
    Effect.gen(function* () {
      const onlyOurs: SMTPServerOptions["onRcptTo"] = ({ address }, _, done) =>
        done(address.endsWith("@example.com") ? null : smtpError(550, "No"))
      const { config, mails, check } = yield* start({ onMailFrom: onlyOurs, onRcptTo: onlyOurs })
      assert.strictEqual((yield* check).result, "GOOD")
      for (const [change, advice] of [
        [{ url: config.url.replace("sender", "other") }, "correct the user and password"],
        [{ url: config.url.replace(/sender.*@/, "") }, "correct the user and password"],
        [{ from: "a@example.org" }, "set from"],
        [{ to: "a@example.org" }, "correct the addresses in to"],
      ] as const) {
        const wrong = yield* startDestination(email, { ...config, ...change })
        assert.propertyVal(yield* wrong.check, "result", "REFUSED")
        yield* assertBlocked(wrong.deliver(["a"]), advice)
      }
      const denied = yield* startDestination(email, config, pluginServices({}, { loopback: false, allow: [] }))
      yield* assertBlocked(denied.deliver(["a"]), "egress policy")
      assert.strictEqual((yield* denied.check).result, "REFUSED")
      assert.isEmpty(mails)
    }),
  )

  it.live("gives up only a mail that is itself refused", () =>
    Effect.gen(function* () {
      let answer: Error | null = null
      const { deliver } = yield* start({ onData: (stream, _, done) => stream.resume().on("end", () => done(answer)) })
      answer = smtpError(451, "4.7.0 Too many messages")
      assert.strictEqual((yield* Effect.flip(deliver(["a"])))._tag, "Transient")
      answer = smtpError(550, "5.4.5 Daily user sending limit exceeded")
      yield* assertBlocked(deliver(["a"]), "quota")
      answer = smtpError(554, "5.7.1 This is spam")
      assert.strictEqual((yield* Effect.flip(deliver(["a"])))._tag, "Permanent")
    }),
  )

  it.effect("reports refused recipients, and offers the mail again only to a deferred one", () => {
    const log = recordLog()
    return Effect.gen(function* () {
      const refusals: Record<string, number> = { "gone@example.com": 550, "grey@example.com": 450 }
      const { mails, deliver, check } = yield* start(
        { onRcptTo: ({ address }, _, done) => done(address in refusals ? smtpError(refusals[address]!, "No") : null) },
        { to: ["a@example.com", ...Object.keys(refusals)] },
      )
      yield* deliver(["a"])
      assert.match(log.lines.join("\n"), /gone@example.com did not get the mail: .* 550 No; correct or remove/)
      assert.include((yield* check).reason, "gone@example.com")
      delete refusals["grey@example.com"]
      yield* TestClock.adjust("1 minute")
      yield* waitUntil("the deferred mail arrives", () => mails.length === 2)
      assert.deepStrictEqual(
        mails.map(({ recipients }) => recipients),
        [["a@example.com"], ["grey@example.com"]],
      )
      yield* assertBlocked(deliver(["b", { test: true }]), "gone@example.com")
    }).pipe(Effect.provide(log.layer))
  })

  it.effect("reports a deferred recipient that still lacks the mail when the sink stops", () => {
    const log = recordLog()
    return Effect.gen(function* () {
      yield* start(
        { onRcptTo: ({ address }, _, done) => done(address === "grey@example.com" ? smtpError(450, "No") : null) },
        { to: ["a@example.com", "grey@example.com"] },
      ).pipe(
        Effect.flatMap(({ deliver }) => deliver(["a"])),
        Effect.scoped,
      )
      assert.match(log.lines.join("\n"), /grey@example.com.* 450 No; the sink has stopped, so forward/)
    }).pipe(Effect.provide(log.layer))
  })

  it.live("greets with the domain of from, unless the host has a full name", () =>
    Effect.gen(function* () {
      const hostname = yield* Effect.acquireRelease(
        Effect.sync(() => vi.spyOn(os, "hostname")),
        (spy) => Effect.sync(() => spy.mockRestore()),
      )
      const names: Array<unknown> = []
      for (const name of ["3f2a9c", "localhost.localdomain", "watch.example.org"]) {
        hostname.mockReturnValue(name)
        const { deliver } = yield* start({
          onMailFrom: (_, session, done) => (names.push(session.hostNameAppearsAs), done()),
        })
        yield* deliver(["a"])
      }
      assert.deepStrictEqual(names, ["example.com", "example.com", "watch.example.org"])
    }),
  )

  it.effect.each(["confirms", "defers", "never answers"])("waits for a server that %s after the attempt", (end) =>
    Effect.gen(function* () {
      let answer: ((error?: Error) => void) | undefined
      const { config, mails } = yield* startSmtp({}, (done) => (answer ? done() : void (answer = done)))
      const { deliverAll, receipts, sink } = yield* startDestination(email, config)
      const told = Array.from({ length: 30 }, (_, i): Told => [`key-${i}`])
      const attempt = yield* Effect.forkChild(Effect.flip(deliverAll(told)))
      yield* waitUntil("the mail arrives", () => mails.length === 1)
      yield* TestClock.adjust(sink.timeoutMs - 1)
      assert.strictEqual((yield* Fiber.join(attempt))._tag, "Transient")
      yield* TestClock.adjust(end === "never answers" ? "10 minutes" : "2 minutes")
      if (end !== "never answers") answer!(end === "defers" ? smtpError(451, "Later") : undefined)

      const backlog: ReadonlyArray<Told> = end === "defers" ? told : [...told, ["newer"]]
      const retry = yield* Effect.forkChild(Effect.retry(deliverAll(backlog), { times: 1 }))
      yield* waitUntil("the first are delivered", () => receipts.size >= told.length)
      yield* TestClock.adjust("2 seconds")
      yield* Fiber.join(retry)
      const id = mails[0]!.headers["message-id"]
      assert.deepStrictEqual(
        mails.map(({ headers }) => headers["message-id"] === id),
        { confirms: [true, false], defers: [true, true], "never answers": [true, true, false] }[end],
      )
      assert.include(JSON.stringify(receipts.get("key-29")), id!)
    }),
  )

  it.live("names every mistake in a config, but not the password", () =>
    Effect.gen(function* () {
      const { config, port } = yield* startSmtp()
      const url = `smtp://sender:${SMTP_PASSWORD}@127.0.0.1:${port}`
      const to = ["a@example.com b@example.com", "oncall", "a@example.com\r\nBcc: b@example.com"]
      const refusal = yield* refusalOf(email, { url, from: "a@example.com, b@example.com", to })
      for (const part of ["write / as %2F", "keep one", "to.0", "to.1", "to.2"]) assert.include(refusal, part)
      assert.notInclude(refusal, "w0rd")
      assert.include(yield* refusalOf(email, { ...config, url: `${config.url}?tls=no` }), "its only option")
    }),
  )
})

describe("the email sink with OAuth 2", () => {
  const [SECRET, REFRESH, ACCESS] = ["Zq8~client+secret", "1//refresh-7Hk2", "ya29.access-4Tn9"]

  const startOauth = Effect.fnUntraced(function* (keys: object = {}) {
    const provider = yield* startReceiver()
    const tokens = { issued: 0, revoked: 0 }
    provider.always(() =>
      json(200, {
        access_token: `${ACCESS}${++tokens.issued}`,
        expires_in: 3_599,
        refresh_token: `${REFRESH}${tokens.issued}`,
      }),
    )
    const server = yield* startSmtp({
      authMethods: ["LOGIN", "XOAUTH2"],
      onAuth: ({ method, username, accessToken }, _, done) => {
        if (method !== "XOAUTH2")
          return done(smtpError(535, "5.7.139 Authentication unsuccessful, basic authentication is disabled"))
        const isValid = accessToken === `${ACCESS}${tokens.issued}` && tokens.issued > tokens.revoked
        if (isValid && username === "alerts@example.com") done(null, { user: username })
        else done(smtpError(535, `5.7.3 Authentication unsuccessful for ${accessToken}`))
      },
    })
    const oauth2 = { token_url: `${provider.origin}/token`, client_id: "app", client_secret: SECRET, ...keys }
    const config = { ...server.config, url: `smtp://127.0.0.1:${server.port}`, oauth2 }
    const forms = () => provider.requests.map(({ body }) => Object.fromEntries(new URLSearchParams(`${body}`)))
    return { server, provider, tokens, config, forms, ...(yield* startDestination(email, config)) }
  })

  it.effect("logs in as an app where passwords are off, and renews a token that expires or is revoked", () =>
    Effect.gen(function* () {
      const { server, deliver, check, forms, tokens } = yield* startOauth()
      yield* assertBlocked((yield* startDestination(email, server.config)).deliver(["a"]), "set oauth2")
      assert.propertyVal(yield* check, "result", "GOOD")
      yield* deliver(["a"])
      const scope = "https://outlook.office365.com/.default"
      assert.deepStrictEqual(forms(), [
        { grant_type: "client_credentials", client_id: "app", client_secret: SECRET, scope },
      ])
      yield* TestClock.adjust("59 minutes")
      yield* deliver(["b"])
      tokens.revoked = 2
      const { reason } = yield* Effect.flip(deliver(["c"]))
      assert.include(reason, "SMTP.SendAsApp")
      assert.notInclude(reason, ACCESS)
      yield* deliver(["c"])
      assert.deepStrictEqual([server.mails.length, tokens.issued], [3, 3])
    }),
  )

  it.effect("uses the latest refresh token, and shows no secret when the provider refuses", () =>
    Effect.gen(function* () {
      const { provider, deliver, check, forms } = yield* startOauth({ refresh_token: REFRESH })
      yield* deliver(["a"])
      yield* TestClock.adjust("1 hour")
      provider.always(({ body }) => json(400, { error: "invalid_grant", error_description: `${SECRET} ${body}` }))
      yield* assertBlocked(deliver(["b"]), "oauth2.refresh_token")
      assert.deepStrictEqual(
        forms().map((form) => form["refresh_token"]),
        [REFRESH, `${REFRESH}1`],
      )
      assert.notMatch((yield* check).reason!, /Zq8|7Hk2/)
      provider.always(json(503, { error: "temporarily_unavailable" }))
      assert.propertyVal(yield* check, "result", "UNKNOWN")
    }),
  )

  it.live("obeys the egress policy, and sends no secret in clear text", () =>
    Effect.gen(function* () {
      const { config, provider, server } = yield* startOauth()
      const denied = yield* startDestination(email, config, pluginServices({}, { loopback: false, allow: [] }))
      yield* assertBlocked(denied.deliver(["a"]), "egress policy")
      assert.isEmpty(provider.requests)
      yield* assertBlocked((yield* startRemote(config)).deliver(["a"]), "use smtps://")
      const oauth2 = { ...config.oauth2, token_url: "http://login.test/token" }
      const refusal = yield* refusalOf(email, { ...server.config, oauth2 })
      for (const part of ["remove the password", "oauth2.token_url"]) assert.include(refusal, part)
    }),
  )
})
