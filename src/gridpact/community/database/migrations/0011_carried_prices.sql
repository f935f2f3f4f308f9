-- An entry may give only one of a supplier's two prices. `carried` names the other one, 'retail'
-- or 'feed_in', which the row repeats from the entry before it.
ALTER TABLE supplier_prices ADD COLUMN carried TEXT NOT NULL DEFAULT '';

-- Earlier formats do not say which price was given, so it is the one that changed.
UPDATE supplier_prices SET carried = iif(steps.same_retail, 'retail', 'feed_in')
FROM (
    SELECT
        member_id,
        first_day,
        retail_micro_per_kwh IS lag(retail_micro_per_kwh) OVER history
            AND retail_windows = lag(retail_windows, 1, '') OVER history AS same_retail,
        feed_in_micro_per_kwh IS lag(feed_in_micro_per_kwh) OVER history
            AND feed_in_windows = lag(feed_in_windows, 1, '') OVER history AS same_feed_in
    FROM supplier_prices
    WINDOW history AS (PARTITION BY member_id ORDER BY first_day)
) AS steps
WHERE steps.member_id = supplier_prices.member_id
    AND steps.first_day = supplier_prices.first_day
    AND steps.same_retail != steps.same_feed_in;
