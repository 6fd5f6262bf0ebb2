import { Config, Effect, Redacted, Result } from "effect"
import { HEADER_NAME, isHeaderValue } from "../../core/plugin/for-server.ts"
import { type Parsed, readVariable, type Variable } from "../environment/reader.ts"
import { parseInteger } from "../environment/values.ts"

type Protocol = "http/protobuf" | "http/json"

/** Parses a collector URL, which must not contain credentials. */
const parseEndpoint = (text: string): Parsed<URL> => {
  const url = URL.parse(text)
  if (url === null || (url.protocol !== "http:" && url.protocol !== "https:"))
    return Result.fail("expected the http:// or https:// URL of an OTLP collector, such as http://127.0.0.1:4318")
  return url.username === "" && url.password === ""
    ? Result.succeed(url)
    : Result.fail("expected a URL without a user and password; pass credentials in OTEL_EXPORTER_OTLP_HEADERS")
}

/** Hides credentials and parameters for error messages, even in a malformed URL. */
const shownUrl = (text: string): string =>
  JSON.stringify(text.replace(/^([^:]*:\/\/)?.*@/s, "$1***@").replace(/\?.*$/s, "?***"))

/** Appends the path for traces to the collector's base URL. */
const tracesOf = (base: URL): URL => {
  const url = new URL(base)
  url.pathname = `${url.pathname.replace(/\/$/, "")}/v1/traces`
  return url
}

const parseWord =
  <W extends string>(words: ReadonlyArray<W>) =>
  (text: string): Parsed<W> => {
    const word = words.find((each) => each === text.trim().toLowerCase())
    return word === undefined ? Result.fail(`expected ${words.join(" or ")}`) : Result.succeed(word)
  }

const parseList = (text: string): Parsed<ReadonlyArray<string>> =>
  Result.succeed(text.split(",").map((item) => item.trim().toLowerCase()))

/** Parses comma-separated, percent-encoded `name=value` pairs; null if malformed. */
const parsePairs = (text: string): ReadonlyMap<string, string> | null => {
  const pairs = new Map<string, string>()
  for (const item of text.split(",")) {
    if (item.trim() === "") continue
    const at = item.indexOf("=")
    const name = decoded(item.slice(0, at))
    const value = decoded(item.slice(at + 1))
    if (at < 1 || name === null || name === "" || value === null) return null
    pairs.set(name, value)
  }
  return pairs
}

const decoded = (text: string): string | null => {
  try {
    return decodeURIComponent(text.trim())
  } catch {
    return null
  }
}

/** Parses the headers for the collector. The result is redacted, because they may contain credentials. */
const parseHeaders = (text: string): Parsed<Redacted.Redacted<Readonly<Record<string, string>>>> => {
  const pairs = parsePairs(text)
  const areHeaders = pairs?.entries().every(([name, value]) => HEADER_NAME.test(name) && isHeaderValue(value)) ?? false
  return pairs === null || !areHeaders
    ? Result.fail(
        "expected HTTP headers as comma-separated NAME=VALUE pairs; percent-encode special characters, as in %20",
      )
    : Result.succeed(Redacted.make(Object.fromEntries(pairs)))
}

const parseAttributes = (text: string): Parsed<Readonly<Record<string, string>>> => {
  const pairs = parsePairs(text)
  return pairs === null
    ? Result.fail("expected comma-separated NAME=VALUE pairs, such as deployment.environment.name=staging")
    : Result.succeed(Object.fromEntries(pairs))
}

const parseShare = (text: string): Parsed<number> => {
  const share = /^\d+(\.\d+)?$/.test(text) ? Number(text) : Number.NaN
  return share >= 0 && share <= 1 ? Result.succeed(share) : Result.fail("expected a number from 0 to 1")
}

/** How traces are exported. */
export interface TracingEnvironment {
  /** The collector's URL, including the path for traces. */
  readonly endpoint: URL
  readonly protocol: Protocol
  readonly compression: "gzip" | "none"
  readonly headers: Redacted.Redacted<Readonly<Record<string, string>>>
  /** The timeout of a request to the collector. */
  readonly timeoutMs: number
  /** How long spans are collected into a batch. */
  readonly delayMs: number
  readonly batchSize: number
  readonly serviceName: string
  /** The attributes that describe this process. */
  readonly resource: Readonly<Record<string, string>>
  /** The share of the traces that are kept, from 0 to 1. */
  readonly share: number
}

const SAMPLERS = [
  "always_on",
  "always_off",
  "traceidratio",
  "parentbased_always_on",
  "parentbased_always_off",
  "parentbased_traceidratio",
] as const

const PROTOCOLS = ["http/protobuf", "http/json", "grpc"] as const

const DEFAULT_ENDPOINT = new URL("http://localhost:4318/v1/traces")

const secret = () => "a value that is not shown"

/**
 * Reads an OTEL_ variable. Other programs share these, so an unusable value only causes a warning, as OpenTelemetry
 * specifies.
 */
const read = Effect.fnUntraced(function* <A>(
  name: string,
  parse: Variable<A>["parse"],
  byDefault: A,
  shown: Variable<A>["shown"] = JSON.stringify,
) {
  const problems: Array<string> = []
  const value = yield* readVariable(problems, { name: `OTEL_${name}`, parse, byDefault, shown })
  for (const problem of problems) yield* Effect.logWarning(`${problem}; the variable is ignored`)
  return value
})

/**
 * Reads a setting of the exporter from its variable for traces, or from that for all signals if the first has no usable
 * value.
 */
const readOtlp = Effect.fnUntraced(function* <A>(
  name: string,
  parse: Variable<A>["parse"],
  byDefault: A,
  shown?: Variable<A>["shown"],
) {
  const own = yield* read<A | null>(`EXPORTER_OTLP_TRACES_${name}`, parse, null, shown)
  return own ?? (yield* read(`EXPORTER_OTLP_${name}`, parse, byDefault, shown))
})

const isSet = (name: string) => Effect.map(Config.withDefault(Config.String(`OTEL_${name}`), ""), (text) => text !== "")

const OWN_ENDPOINT = "EXPORTER_OTLP_TRACES_ENDPOINT"
const SHARED_ENDPOINT = "EXPORTER_OTLP_ENDPOINT"

/**
 * Reads the collector's URL, or null if it is invalid. There is no fallback, which would send the headers to another
 * collector.
 */
const readEndpoint = Effect.gen(function* () {
  if (yield* isSet(OWN_ENDPOINT)) return yield* read<URL | null>(OWN_ENDPOINT, parseEndpoint, null, shownUrl)
  if (!(yield* isSet(SHARED_ENDPOINT))) return DEFAULT_ENDPOINT
  const base = yield* read<URL | null>(SHARED_ENDPOINT, parseEndpoint, null, shownUrl)
  return base === null ? null : tracesOf(base)
})

const notExported = (why: string) => Effect.as(Effect.logWarning(`traces are not exported: ${why}`), null)

/** Reads the OTEL_ variables from the ConfigProvider. Null if traces are not exported. */
export const readTracing = Effect.gen(function* () {
  if ((yield* read("SDK_DISABLED", parseWord(["true", "false"]), "false")) === "true") return null
  const exporters = yield* read("TRACES_EXPORTER", parseList, [])
  if (exporters.includes("none")) return null
  if (exporters.length === 0 && !(yield* isSet(OWN_ENDPOINT)) && !(yield* isSet(SHARED_ENDPOINT))) return null
  for (const name of exporters.filter((exporter) => exporter !== "otlp")) {
    yield* Effect.logWarning(
      `OTEL_TRACES_EXPORTER lists ${JSON.stringify(name)}, which is ignored: only otlp is supported`,
    )
  }

  const endpoint = yield* readEndpoint
  const protocol = yield* readOtlp("PROTOCOL", parseWord(PROTOCOLS), "http/protobuf")
  const sampler = yield* read("TRACES_SAMPLER", parseWord(SAMPLERS), "parentbased_always_on")
  const ratio = yield* read("TRACES_SAMPLER_ARG", parseShare, 1)
  const resource = yield* read<TracingEnvironment["resource"]>("RESOURCE_ATTRIBUTES", parseAttributes, {})
  const settings = {
    compression: yield* readOtlp<"gzip" | "none">("COMPRESSION", parseWord(["gzip", "none"]), "none"),
    headers: yield* readOtlp("HEADERS", parseHeaders, Redacted.make({}), secret),
    timeoutMs: yield* readOtlp("TIMEOUT", parseInteger(1, 600_000), 10_000),
    delayMs: yield* read("BSP_SCHEDULE_DELAY", parseInteger(1, 600_000), 5_000),
    batchSize: yield* read("BSP_MAX_EXPORT_BATCH_SIZE", parseInteger(1, 100_000), 512),
    serviceName: yield* read("SERVICE_NAME", Result.succeed, resource["service.name"] ?? "blockwatcher"),
    resource,
    share: sampler.endsWith("traceidratio") ? ratio : sampler.endsWith("always_off") ? 0 : 1,
  }

  if (exporters.length > 0 && !exporters.includes("otlp")) return yield* notExported("add otlp to OTEL_TRACES_EXPORTER")
  if (endpoint === null) return yield* notExported("the endpoint is invalid")
  if (protocol === "grpc") {
    return yield* notExported(
      "the protocol grpc is not supported. Set OTEL_EXPORTER_OTLP_TRACES_PROTOCOL to http/protobuf, and " +
        "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT to the collector's HTTP address, usually http://HOST:4318/v1/traces",
    )
  }
  return { endpoint, protocol, ...settings } satisfies TracingEnvironment
})
