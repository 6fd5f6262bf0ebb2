import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { addresses, makeListNetwork, monitor, TRANSFERS } from "./list-network.ts"

const [A, B, C] = addresses(0xa, 0xb, 0xc) as [string, string, string]
const RIGHT = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const MISTYPED = "0x70997970C51812dc3A010C7d01b50e0d17dc79C9"
const ROLE = `0x${"ab".repeat(32)}`

const GRANTS = {
  kind: "event",
  event: "event Granted(bytes32 indexed role, string indexed name, uint8 level, int8 step, bytes4[] calls, bytes data)",
}

const refuses = (change: Effect.Effect<unknown, Error>, message: RegExp) =>
  Effect.map(Effect.flip(change), (error) => assert.match(error.message, message))

/** A runtime without lists or monitors, whose network does not run. */
const setUp = Effect.gen(function* () {
  const listNetwork = yield* makeListNetwork({ lists: {}, monitors: [] })
  const logged: Array<string> = []
  const logging = Effect.provide(Logger.layer([Logger.make(({ message }) => logged.push(String(message)))]))
  const started = yield* logging(listNetwork.start(Effect.never))
  return {
    ...started,
    /** What was logged since the last call. */
    log: () => logged.splice(0).join("\n"),
    seedList: (text: string) => logging(started.seeds.apply([{ kind: "list", path: "lists/x.csv", text }])),
    seedMonitor: (definition: object) =>
      logging(started.seeds.apply([{ kind: "monitor", path: "m.json", text: JSON.stringify(definition) }])),
    members: Effect.map(started.lists, ([list]) => list?.values()),
  }
})

describe("an address with a wrong checksum", () => {
  it.live("is refused before any monitor uses the list", () =>
    Effect.gen(function* () {
      const { putList, changeList, members } = yield* setUp
      yield* refuses(putList({ id: "x", values: [A, ` ${MISTYPED}`] }), /values\.1: .*79C9.*checksum/)
      assert.isUndefined(yield* members)
      yield* putList({ id: "x", values: [RIGHT, MISTYPED.toUpperCase().replace("7", "8"), "0xaB", "Alice"] })
      yield* refuses(changeList("x", { add: [MISTYPED] }), /add\.0: .*checksum/)
      assert.lengthOf((yield* members)!, 4)
    }),
  )

  it.live("is refused in a seed too, but not once the list has it", () =>
    Effect.gen(function* () {
      const { seedList, putList, changeList, members } = yield* setUp
      yield* refuses(seedList(`${A}\n${MISTYPED}`), /lists\/x\.csv: .*checksum.*\(line 2\)/)
      yield* seedList(MISTYPED.toLowerCase())
      yield* seedList(`${A}\n${MISTYPED}`)
      yield* putList({ id: "x", values: [MISTYPED, B] })
      assert.deepStrictEqual(yield* members, [MISTYPED.toLowerCase(), B])
      yield* changeList("x", { remove: [MISTYPED] })
      assert.deepStrictEqual(yield* members, [B])
    }),
  )

  it.live("is refused as the key of an absence, but the right one is not", () =>
    Effect.gen(function* () {
      const { putList, putMonitor, changeList } = yield* setUp
      yield* putList({ id: "x", values: [] })
      const gate = { type: "absence", window: "1h", by: "args.to", keys: { list: "x" } }
      yield* putMonitor({ ...monitor("m", TRANSFERS), gate })
      yield* refuses(changeList("x", { add: [MISTYPED] }), /gate\.keys/)
      assert.strictEqual((yield* changeList("x", { add: [RIGHT] })).count, 1)
    }),
  )
})

describe("a value that can never equal what it is compared with", () => {
  const inList = (value: string) => ({ predicate: `${value} in list("x")` })

  it.live.each([
    [inList("args.role"), "0x10", ROLE, /64 hex digits/],
    [inList("args.name"), "0x10", ROLE, /64 hex digits/],
    [inList("transaction.hash"), `${ROLE}00`, ROLE, /64 hex digits/],
    [{ predicate: 'args.calls.exists(c, c in list("x"))' }, ROLE, "0xA9059CBB", /8 hex digits/],
    [inList("args.level"), "256", "0xff", /unsigned integer of 8 bits/],
    [inList("args.level"), "-1", "0", /unsigned integer of 8 bits/],
    [inList("args.step"), "128", "-128", /a signed integer of 8 bits/],
    [{ gate: { type: "absence", window: "1h", by: "args.role", keys: { list: "x" } } }, "0x10", ROLE, /64 hex/],
    [{ gate: { type: "absence", window: "1h", by: "args.data", keys: { list: "x" } } }, "admin", "0x", /even number/],
    [{ gate: { type: "absence", window: "1h", by: "args.level", keys: { list: "x" } } }, "256", "255", /8 bits/],
  ] as const)("is refused in either order: %j %s", ([rest, wrong, right, message]) =>
    Effect.gen(function* () {
      const { putList, changeList, putMonitor } = yield* setUp
      const definition = { ...monitor("m", GRANTS), ...rest }
      yield* putList({ id: "x", values: [right, wrong] })
      yield* refuses(putMonitor(definition), message)
      yield* changeList("x", { remove: [wrong] })
      yield* putMonitor(definition)
      yield* refuses(changeList("x", { add: [wrong] }), message)
      yield* refuses(putList({ id: "x", values: [wrong] }), message)
    }),
  )

  it.live("is not assumed where the expression can have other values than its fields", () =>
    Effect.gen(function* () {
      const { putList, putMonitor } = yield* setUp
      yield* putList({ id: "x", values: ["0x1000"] })
      const expressions = ["args.level + args.level", '(true ? args.role : "0x10")', "(true ? args.role : args.data)"]
      for (const value of expressions) yield* putMonitor({ ...monitor("m", GRANTS), ...inList(value) })
      const events = ["event A(uint8 n)", "event B(uint16 n)"]
      yield* putMonitor({ ...monitor("m", { kind: "event", event: events }), ...inList("args.n") })
    }),
  )

  it.live("is refused in seeds, in either order", () =>
    Effect.gen(function* () {
      const { seedList, seedMonitor } = yield* setUp
      const definition = { ...monitor("m", GRANTS), ...inList("args.role") }
      yield* seedList("0x10")
      yield* refuses(seedMonitor(definition), /holds '0x10'/)
      yield* seedList(ROLE)
      yield* seedMonitor(definition)
      yield* refuses(seedList(`${ROLE}\n0x11`), /'0x11' does not fit predicate of monitor "m".*\(line 2\)/)
    }),
  )

  it.live("is refused as a literal too, also in a seed", () =>
    Effect.gen(function* () {
      const { putMonitor, seedMonitor } = yield* setUp
      const wrong = [
        `args.role in ["${ROLE}", "0x10"]`,
        '"0x10" == args.role',
        '"0x10" in args.calls',
        "args.level == -1",
      ]
      for (const predicate of wrong) yield* refuses(putMonitor(monitor("m", GRANTS, predicate)), /can never equal/)
      const gate = { type: "edge", resolves: wrong[0] }
      yield* refuses(putMonitor({ ...monitor("m", GRANTS), gate }), /gate\.resolves: .*can never equal/)
      yield* putMonitor(monitor("m", GRANTS, `args.role == "${ROLE}" && args.level < 300 && args.role != "0x"`))
      yield* refuses(seedMonitor(monitor("m", GRANTS, wrong[0])), /predicate: .*0x10 can never equal args\.role/)
    }),
  )
})

describe("a failed export", () => {
  const ROWS = [
    ..."#REF! #N/A #DIV/0! #NAME? #VALUE! #SPILL! #ERROR! #GETTING_DATA #BEZUG! #NV #¿NOMBRE? #Н/Д".split(" "),
    ..."#名前?|#값!|#ref!|#n/a|#N/A N/A|#N/A Requesting Data...|#N/A Invalid Security,Alice".split("|"),
    ...`""|,|;;|" "|"#REF!"|#N/A,Alice|,Alice|,${C}|=""|"two\nlines"|Err:502|Loading...|NULL`.split("|"),
  ]

  it.live("is refused if it would empty or shrink the list, naming the row", () =>
    Effect.gen(function* () {
      const { seedList, members } = yield* setUp
      yield* seedList(`${A}\n${B}`)
      for (const row of ROWS) {
        yield* refuses(seedList(`# deposits\r\n${row}\r\n${row}\r\n`), /lists\/x\.csv: .*\(line 2\)/)
        yield* refuses(seedList(`${row}\n${B}`), /\(line 1\)/)
        yield* refuses(seedList(`${A}\n\n${row}\n${C}`), /\(line 3\)/)
      }
      for (const text of ["address\n", '"Deposit wallet"\n', "Einzahlungen\n\n"])
        yield* refuses(seedList(text), /only a heading.*\(line 1\)/)
      for (const text of ["sep=;\n", "\u001A", "```\n```", "########\n"]) yield* refuses(seedList(text), /is empty/)
      assert.deepStrictEqual(yield* members, [A, B])
    }),
  )

  it.live("is refused for a new list if it has no value, and is a warning if nothing is lost", () =>
    Effect.gen(function* () {
      const { seedList, members, log } = yield* setUp
      yield* refuses(seedList("#REF!\n"), /#REF!.*\(line 1\)/)
      yield* seedList(`${A}\n#N/A\n,\n`)
      assert.match(log(), /lists\/x\.csv: .*#N\/A.*\(line 2\)\n.*\(line 3\)/)
      assert.deepStrictEqual(yield* members, [A])
    }),
  )

  it.live("is not confused with comments, blank lines or a list of names", () =>
    Effect.gen(function* () {
      const { seedList, members } = yield* setUp
      yield* seedList(`${A}\n${B}\n${C}`)
      yield* seedList(`#TODO\n#IMPORTANT!\n# N/A\n#####\n#1, #2\n#REF is gone\n\n \n#${B}\n${A} #N/A\n`)
      assert.deepStrictEqual(yield* members, [A])
      yield* seedList("#\n")
      yield* seedList("name\nalice\nbob")
      yield* refuses(seedList("name\n"), /only a heading/)
      yield* seedList("alice")
      assert.deepStrictEqual(yield* members, ["alice"])
    }),
  )
})
