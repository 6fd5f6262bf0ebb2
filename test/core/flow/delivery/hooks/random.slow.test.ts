// The suite `slow` runs these tests at their larger size.
import "./random.extended.test.ts"
