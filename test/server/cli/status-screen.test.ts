import { stripVTControlCharacters } from "node:util"
import { assert, describe, it } from "@effect/vitest"
import type { Alert, Status, Unseen } from "../../../server/cli/commands/status/read.ts"
import { screenOf } from "../../../server/cli/commands/status/screen.ts"
import { wrap } from "../../../server/cli/terminal/width.ts"

const SINCE = "2030-01-01T00:00:00.000Z"
const NOW = Date.parse(SINCE) + 60_000
const HASH = `0x${"ab".repeat(32)}`

const alert = (id: string, text: string, severity: Alert["message"]["severity"] = "CRITICAL"): Alert => ({
  id,
  monitor: `monitor-${id}`,
  network: "net",
  alert: { since: SINCE },
  message: { severity, title: `Title ${id}`, text },
  silences: [],
})

/** The unacknowledged match of a monitor, which belongs to the alert `firing`. */
const unseen = (id: string, text: string, firing: string | null): Unseen => ({
  monitor: `monitor-${id}`,
  count: 1,
  hasMore: false,
  newest: {
    id: `newest-${id}`,
    time: SINCE,
    alert: firing === null ? null : { id: firing },
    message: { severity: "CRITICAL", title: `Title ${id}`, text },
    firing: firing === id,
    resolution: null,
  },
})

const network = (id: string, waitingFor: string | null = null): Status["networks"][number] => ({
  id,
  state: "RUNNING",
  error: null,
  waitingFor,
  lag: "0",
  lagSeconds: 0,
  checkpoint: { cursor: { primary: "21000000" }, updatedAt: SINCE },
  monitorCount: 3,
  deadLetterCount: 0,
})

const statusWith = (alerts: ReadonlyArray<Alert>, groups: Array<Unseen>, more: Partial<Status> = {}): Status => ({
  faults: [],
  networks: [network("net")],
  sinks: [],
  unconfirmed: [],
  streamScans: [],
  unconfirmedError: null,
  silences: [],
  alerts,
  alertCount: alerts.length,
  losses: new Map(),
  unacknowledged: { hasMore: false, groups },
  enabledMonitors: 3,
  hints: [],
  unread: null,
  ...more,
})

const screen = (status: Status, width?: number) => stripVTControlCharacters(screenOf(status, NOW, width))

describe("the alerts of status", () => {
  it("are told once, and in a pipe on one line", () => {
    const text = screen(statusWith([alert("a", "Half is gone")], [unseen("a", "Half is gone", "a")]))
    assert.include(text, "\ncritical  Title a (for 1 min, 1 unacknowledged)  Half is gone  monitor monitor-a\n")
    assert.lengthOf(text.match(/Half is gone/g)!, 1)
  })

  it("have the text and rank of their escalation", () => {
    const alerts = [alert("a", "Stale", "WARNING"), alert("b", "A fifth is gone", "WARNING")]
    const text = screen(statusWith(alerts, [unseen("b", "All is gone", "b")]))
    assert.match(text, /ALERTS\ncritical +Title b .*All is gone.*\nwarning +Title a /)
    assert.notMatch(text, /A fifth|UNACKNOWLEDGED/)
  })

  it("hide no other unacknowledged match, not even of the same monitor", () => {
    const groups = [unseen("a", "An earlier theft", "ended"), unseen("b", "A new owner", null)]
    const text = screen(statusWith([alert("a", "Half is gone")], groups))
    assert.match(text, /Half is gone[^]*UNACKNOWLEDGED\n.*An earlier theft.*\n.*A new owner/)
  })

  it("begin with the largest open loss, even if it only warns, but not if it is silenced", () => {
    const silenced = { ...alert("known", ""), silences: [{ id: "night" }] }
    const alerts = [silenced, alert("supply", ""), alert("fifth", "", "WARNING"), alert("half", ""), alert("all", "")]
    const losses = new Map(Object.entries({ known: 100, fifth: 20, half: 50, all: 93 }))
    const titles = screen(statusWith(alerts, [], { losses })).match(/(?<=Title )\w+/g)
    assert.deepStrictEqual([...titles!], ["all", "half", "fifth", "supply", "known"])
  })

  it.each([
    ["resolved", { message: { lapsed: false } }],
    ["ended without a sign of recovery", { message: { lapsed: true } }],
    ["ended", null],
  ])("say that an unacknowledged one has %s", (end, resolution) => {
    const group = unseen("a", "Paused", "earlier")
    const text = screen(statusWith([], [{ ...group, newest: { ...group.newest, resolution } }, unseen("b", "", null)]))
    assert.include(text, `Title a (1 min ago, ${end}, 1 unacknowledged)`)
    assert.include(text, "Title b (1 min ago, 1 unacknowledged)")
  })

  it("say how many are left out, and keep the unacknowledged match of such an alert", () => {
    const alerts = Array.from({ length: 13 }, (_, i) => alert(`${i}`, `Loss ${i}`))
    const unacknowledged = { hasMore: true, groups: [unseen("12", "Loss 12", "12")] }
    const text = screen(statusWith(alerts, [], { alertCount: 300, unacknowledged }))
    assert.match(text, /^300 OPEN ALERTS$[^]*^and 288 more\b[^]*UNACKNOWLEDGED\n.*Loss 12.*\nand more\b/m)
  })
})

describe("status in a terminal", () => {
  const text = `${"金庫の残高".repeat(12)} 🚨🚨 fell in ${HASH} \u001B[2J by 93 %`
  const status = statusWith([alert("a", text)], [unseen("b", text, null)], {
    networks: [network("ethereum", `a node that serves the block ${HASH}`), network("主網")],
    silences: [{ id: "night", from: null, until: SINCE, comment: text }],
    faults: [
      { kind: "SINK", resource: "pager", cause: "sink_down", severity: "CRITICAL", text, remedy: text, since: SINCE },
    ],
    hints: [{ cause: "faults_unrouted", text, remedy: text }],
    unconfirmedError: text,
  })
  const withoutSpace = (lines: string) => lines.replaceAll(/\s/g, "")

  it.each([20, 39, 50, 79, 80, 120])("fits %i columns, and cuts nothing off", (width) => {
    const shown = screen(status, width)
    for (const line of shown.split("\n"))
      assert.isAtMost(line.replaceAll(/[\p{sc=Han}の🚨]/gu, "xx").length, width, line)
    for (const line of screen(status).split("\n"))
      for (const cell of line.split(/ {2,}/)) assert.include(withoutSpace(shown), withoutSpace(cell))
  })

  it("aligns columns after wide characters", () =>
    assert.match(screen(status, 80), /^ethereum {2}running[^]*^主網 {6}running/m))
})

describe("wrapping", () => {
  it("counts neither colours nor combining marks, and an emoji of several parts as two columns", () =>
    assert.strictEqual(wrap("\u001B[31me\u0301\u001B[39m👩‍💻x", 3), "\u001B[31me\u0301\u001B[39m👩‍💻\nx"))

  it("never splits the code of a colour", () =>
    assert.strictEqual(wrap("\u001B[31mabcdef\u001B[39m", 3), "\u001B[31mabc\ndef\u001B[39m"))

  it("keeps a number with its unit", () => assert.strictEqual(wrap("it fell by 93 %", 14), "it fell by\n93 %"))

  it("keeps a command whole, so that it can be copied", () =>
    assert.strictEqual(
      wrap("Run `blockwatcher dead-letters replay` now.", 20, 2),
      "Run\n`blockwatcher dead-letters replay`\n  now.",
    ))
})
