template:
  - sensor:
      - name: gridpact usable spare power
        unit_of_measurement: kW
        state: >-
          {% set empty_percent = 5 %}
          {% set is_empty = states('sensor.battery_state_of_charge') | float(100) <= empty_percent %}
          {{ states('sensor.gridpact_meter_spare_power') | float(0) if is_empty else 0 }}
