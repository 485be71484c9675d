//! Draws SVG charts. They have a white background, so they are also legible on dark pages.

use plotters::prelude::*;
use plotters::style::text_anchor::{HPos, Pos, VPos};

use crate::Result;
use crate::database::Store;
use crate::format::integer;
use crate::target::{Program, Setup};

const WIDTH: u32 = 760;
/// The height in pixels that a bar chart needs for its title, axis and margins.
const FRAME_HEIGHT: u32 = 110;
/// The height in pixels that each bar adds.
const ROW_HEIGHT: u32 = 30;
/// Half the thickness of a bar, as a fraction of its row.
const HALF_BAR: f64 = 0.42;
const FONT: (&str, u32) = ("sans-serif", 17);
const TITLE_FONT: (&str, u32) = ("sans-serif", 21);

const GRID: RGBColor = RGBColor(225, 225, 225);
// These colors remain distinct for readers with color blindness.
const GRAY: RGBColor = RGBColor(150, 150, 150);
const DARK_BLUE: RGBColor = RGBColor(0, 114, 178);
const ORANGE: RGBColor = RGBColor(230, 159, 0);
const TEAL: RGBColor = RGBColor(0, 158, 115);

#[derive(Debug)]
pub(crate) struct Chart {
    pub(crate) title: &'static str,
    pub(crate) svg: String,
}

/// Draws one horizontal bar per target, grouped by store. Baselines and NaN values are left out.
pub(crate) fn bars(title: &'static str, unit: &str, values: impl IntoIterator<Item = (Setup, f64)>) -> Result<Chart> {
    let values: Vec<_> =
        values.into_iter().filter(|(setup, value)| setup.program != Program::Baseline && !value.is_nan()).collect();
    let max = values.iter().map(|&(_, value)| value).fold(0.0, f64::max);
    let format = |value: &f64| if max < 100.0 { format!("{value:.1}") } else { integer(*value) };
    let groups: Vec<_> = values.chunk_by(|(left, _), (right, _)| left.store == right.store).collect();
    // On the vertical axis, a bar takes one unit and the gap between groups takes half a unit.
    let rows = values.len() as f64 + groups.len() as f64 / 2.0;

    let mut svg = String::new();
    {
        let height = FRAME_HEIGHT + ROW_HEIGHT * u32::try_from(values.len())?;
        let area = SVGBackend::with_string(&mut svg, (WIDTH, height)).into_drawing_area();
        area.fill(&WHITE)?;
        let mut chart = ChartBuilder::on(&area)
            .caption(title, TITLE_FONT)
            .margin(15)
            .margin_left(220)
            .x_label_area_size(45)
            .build_cartesian_2d(0.0..max * 1.15, -rows..0.0)?;
        let mut mesh = chart.configure_mesh();
        mesh.disable_y_mesh().max_light_lines(0).bold_line_style(GRID).label_style(FONT);
        mesh.x_labels(7).x_label_formatter(&format).x_desc(unit).draw()?;

        let text = |alignment| TextStyle::from(FONT).pos(Pos::new(alignment, VPos::Center));
        let mut y = -0.75;
        for group in groups {
            for &(setup, value) in group {
                let color = match setup.program {
                    Program::Oncekey => DARK_BLUE,
                    Program::Peer => ORANGE,
                    Program::Floor | Program::Baseline => GRAY,
                };
                chart.draw_series([Rectangle::new([(0.0, y + HALF_BAR), (value, y - HALF_BAR)], color.filled())])?;
                let ((left, middle), (right, _)) = (chart.backend_coord(&(0.0, y)), chart.backend_coord(&(value, y)));
                area.draw_text(&setup.to_string(), &text(HPos::Right), (left - 8, middle))?;
                area.draw_text(&format(&value), &text(HPos::Left), (right + 6, middle))?;
                y -= 1.0;
            }
            y -= 0.5;
        }
        area.present()?;
    }
    Ok(Chart { title, svg })
}

/// Draws one line per store. Each point is a time in minutes and a size in megabytes.
pub(crate) fn sizes_over_time(title: &'static str, lines: &[(Store, Vec<(f64, f64)>)]) -> Result<Chart> {
    let points = lines.iter().flat_map(|(_, points)| points);
    let (max_x, max_y) = points.fold((0.0, 0.0), |(max_x, max_y), &(x, y)| (x.max(max_x), y.max(max_y)));

    let mut svg = String::new();
    {
        let area = SVGBackend::with_string(&mut svg, (WIDTH, 340)).into_drawing_area();
        area.fill(&WHITE)?;
        let mut chart = ChartBuilder::on(&area)
            .caption(title, TITLE_FONT)
            .margin(15)
            .margin_right(150)
            .x_label_area_size(45)
            .y_label_area_size(60)
            .build_cartesian_2d(0.0..max_x, 0.0..max_y * 1.1)?;
        let mut mesh = chart.configure_mesh();
        mesh.max_light_lines(0).bold_line_style(GRID).label_style(FONT);
        mesh.x_labels(7).y_labels(6).x_desc("Minutes").y_desc("MB").draw()?;
        for ((store, points), y) in lines.iter().zip((60..).step_by(24)) {
            let color = match store {
                Store::Memory => GRAY,
                Store::Sqlite => TEAL,
                Store::Postgres => DARK_BLUE,
                Store::Redis => ORANGE,
            };
            chart.draw_series(LineSeries::new(points.iter().copied(), color.stroke_width(2)))?;
            // Draw the legend in the right margin. `x` and `y` are in pixels.
            let x = i32::try_from(WIDTH)? - 135;
            area.draw(&PathElement::new([(x, y), (x + 20, y)], color.stroke_width(3)))?;
            area.draw_text(
                &store.to_string(),
                &TextStyle::from(FONT).pos(Pos::new(HPos::Left, VPos::Center)),
                (x + 28, y),
            )?;
        }
        area.present()?;
    }
    Ok(Chart { title, svg })
}
