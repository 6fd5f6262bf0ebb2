// The suite `slow` runs these tests at their larger size.
import "./runs.extended.test.ts"
