import { assert, it } from "vitest"
import { lineOfLoss } from "../../server/console/app/pages/matches/loss-line.ts"

/** Reads points such as `30:500`, which is the value 500 at the time 30. The value `-` is a gap. */
const pointsOf = (text: string) =>
  text.split(" ").map((point) => {
    const [time, value] = point.split(":")
    return { time: Number(time), value: value === "-" ? null : value! }
  })

it.each([
  ["a gap at the time of its peak", "0:490 30:500 30:- 60:35", "0:490 30:500 60:35", true],
  ["a gap at the time of its end", "30:500 60:- 60:35", "30:500 60:35", true],
  ["failed reads", "30:500 40:- 50:- 60:35", "30:500 60:35", true],
  ["a history that lacks both ends", "0:490", "0:490 30:500 60:35", false],
  ["the value of a replaced block", "30:500 60:500", "30:500 60:35", false],
  ["gaps around it, which stay", "0:490 30:- 30:500 60:35 60:- 90:36", "0:490 0:- 30:500 60:35 60:- 90:36", false],
])("draws a fall despite %s", (_, stored, expected, isBridged) => {
  const line = lineOfLoss(pointsOf(stored), pointsOf("30:500 60:35 60:35"), { from: 30, to: 60 })
  assert.deepEqual(line, { points: pointsOf(expected), isBridged })
})

it("draws a fall within one second", () => {
  const told = pointsOf("30:500 30:35")
  assert.deepEqual(lineOfLoss(told, told, { from: 30, to: 30 }).points, told)
})
