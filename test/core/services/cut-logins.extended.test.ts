// A password that begins with digits is taken for a port, so a `#` in it leaves a valid URL of another host.
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import webhook from "../../../plugins/sinks/webhook/index.ts"
import { databaseFile, startProcess } from "../../support/runtime.ts"

const hook = (url: string, config: object = {}) => ({ id: "hook", module: "webhook", config: { url, ...config } })

const start = Effect.fnUntraced(function* (...sinks: ReadonlyArray<ReturnType<typeof hook>>) {
  const { resources } = yield* startProcess(yield* databaseFile, { plugins: [webhook], resources: { sinks } })
  return resources
})

it.live("a new URL whose password has ended its host is refused with the cause", () =>
  Effect.gen(function* () {
    const resources = yield* start()
    for (const password of ["4711#Zwei", "#Zwei", "/Zwei", "?Zwei", "4711/a#Zwei", "4711@b#Zwei"]) {
      const { message } = yield* Effect.flip(resources.putSink(hook(`https://alice:${password}@example.org/hook`)))
      assert.match(message, /config\.url.*percent-encode/)
      assert.notMatch(message, /4711|Zwei/)
    }
  }),
)

it.live("a URL with a port may have an @ in its path or query", () =>
  Effect.gen(function* () {
    const resources = yield* start()
    for (const rest of ["/users/a@example.org/hook", "?to=a@example.org", "/hook#part"]) {
      yield* resources.putSink(hook(`https://example.org:8443${rest}`))
    }
  }),
)

it.live("such a URL is refused in a program's resources too, but a stored one stays when its sink is edited", () =>
  Effect.gen(function* () {
    const url = "https://example.org:8443/hook#a@b"
    const { message } = yield* Effect.flip(start(hook(url)))
    assert.match(message, /config\.url.*percent-encode/)

    // Only sensitive options are checked, so a plugin that has none can store the URL.
    const path = yield* databaseFile
    const resources = { sinks: [hook(url)] }
    const earlier = yield* startProcess(path, { plugins: [{ ...webhook, sensitive: [] }], resources })
    yield* earlier.close
    const current = yield* startProcess(path, { plugins: [webhook], resources })
    yield* current.resources.putSink(hook(url, { timeout_ms: 5000 }))
  }),
)
