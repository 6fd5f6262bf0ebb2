/** An axis of round numbers around some values. */
export const scaleOf = (lowest: number, highest: number) => {
  const size = Math.max(Math.abs(lowest), Math.abs(highest)) || 1
  // Labels have room for about seven digits.
  const range = lowest === highest ? size : Math.max(highest - lowest, size / 100_000)
  const power = 10 ** Math.floor(Math.log10(range / 3))
  const step = power * ([1, 2, 5].find((factor) => factor * power >= range / 3) ?? 10)
  const first = Math.floor((lowest === highest ? Math.min(0, lowest) : lowest) / step)
  const last = Math.max(first + 1, Math.ceil(highest / step))
  const { format } = new Intl.NumberFormat("en-US", {
    notation: size >= 1e15 || size < 1e-4 ? "scientific" : size >= 1e4 ? "compact" : "standard",
    maximumSignificantDigits: 8,
  })
  return {
    /** The labels, from the top down. */
    labels: Array.from({ length: last - first + 1 }, (_, i) => (last === i ? "0" : format((last - i) * step))),
    /** The position of a value, in percent from the top. */
    y: (value: number): number => (100 * (last - value / step)) / (last - first),
  }
}
