/* What `server` may import of this layer. */
export {
  type BacktestItem,
  type BacktestMatch,
  type BacktestProgress,
  type BacktestSkipped,
  RANGE,
  type SavedTest,
} from "./items.ts"
export { type BacktestRange, checkRange } from "./range.ts"
